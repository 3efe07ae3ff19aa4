/** A client of etcd's API beside one replica. It calls the methods through the production gate. */

import type { KeyValue, Message } from "@holdfast/kv";
import { assert } from "@holdfast/raft";
import { Call, RpcError } from "@holdfast/server";
import { textOf } from "../../library/checks/truth.ts";
import { EtcdApi } from "../../library/server/endpoint.ts";
import { bytesOf, rangeOf } from "../../library/server/rpcs.ts";
import { type Operator, VALUE } from "../operator.ts";
import type { Caller, ServiceCheck, ServiceJudge } from "./context.ts";

export class EtcdClient {
  readonly #caller: Caller;
  readonly #operator: Operator;
  readonly #judge: ServiceJudge;
  readonly #api: EtcdApi;
  /** The keys of the puts that were refused for overload. */
  readonly #refused: string[] = [];
  #puts = 0;

  constructor(caller: Caller, operator: Operator, judge: ServiceJudge) {
    this.#caller = caller;
    this.#operator = operator;
    this.#judge = judge;
    this.#api = new EtcdApi(caller.program, caller.member);
  }

  /** From then on, the operator expects each replica to have the key. */
  async put(isOverloaded: () => boolean): Promise<void> {
    const wasOverloaded = isOverloaded();
    const { acknowledged, fleet } = this.#operator;
    const key = `${fleet.name}/${this.#caller.program.name}/${this.#puts++}`;
    const answer = await this.#call("KV/Put", { key: bytesOf(key), value: bytesOf(VALUE) }, "root");
    if (!(answer instanceof RpcError)) acknowledged.push(key);
    else if (isBusy(answer) && (wasOverloaded || isOverloaded())) this.#refused.push(key);
    else this.#expect("access: keys", answer.httpStatus >= 503, `root gets ${answer.message}`);
  }

  /** A restored cluster may have auth already, so only `check` looks at the result. */
  async enableAuth(): Promise<void> {
    await this.#call("Auth/UserAdd", { name: "root", password: "secret" }, "root");
    await this.#call("Auth/UserGrantRole", { user: "root", role: "root" }, "root");
    await this.#call("Auth/AuthEnable", {}, "root");
    this.#judge.uses("auth");
  }

  /** Call it while all is well. */
  async check(hasAuth: boolean): Promise<void> {
    const { fleet } = this.#operator;
    const wanted = [...this.#operator.acknowledged];
    const range = { kind: "range", ...rangeOf(`${fleet.name}/`) };
    const found = await this.#call<{ kvs: Iterable<KeyValue> }>("KV/Range", range, "root");
    if (found instanceof RpcError) throw found;
    const whole = [...found.kvs].filter(({ value }) => Buffer.from(VALUE).equals(value));
    const keys = new Set(whole.map(({ key }) => textOf(key)));
    const lost = wanted.filter((key) => !keys.has(key));
    this.#expect("KV: a read has the keys of its revision", lost.length === 0, `lacks [${lost}]`);
    const extra = this.#refused.filter((key) => keys.has(key));
    this.#expect("KV: a read has the keys of its revision", extra.length === 0, `has [${extra}]`);
    const isDenied = (await this.#call("KV/Range", range, undefined)) instanceof RpcError;
    this.#expect("access: keys", isDenied === hasAuth, `a stranger is denied: ${isDenied}`);
    type List = { members: readonly { id: number }[] };
    const list = await this.#call<List>("Cluster/MemberList", {}, "root");
    if (list instanceof RpcError) throw list;
    const ids = list.members.map(({ id }) => Number(id));
    const isWhole = fleet.all.every(({ volume }) => ids.includes(volume.number));
    this.#expect("Cluster: lists the replicas", isWhole, `has [${ids}]`);
    this.#judge.uses("etcd's methods");
  }

  /** `user` is the name in the client's certificate. */
  async #call<R>(name: string, request: object, user: string | undefined): Promise<R | RpcError> {
    const method = this.#api.method(name);
    assert(method.kind === "unary", "etcd client: the method is a stream");
    const message = method.request as Message<object>;
    const peer = { address: "client:1", name: user };
    const call = new Call(
      "protobuf",
      peer,
      { metadata: () => undefined },
      this.#caller.program.clock,
    );
    call.encoded = message.encode(request);
    try {
      return (await this.#api.calls.answer(method, message.decode(call.encoded) ?? {}, call)) as R;
    } catch (error) {
      if (error instanceof RpcError) return error;
      throw error;
    } finally {
      call.signal.fire();
    }
  }

  #expect(check: ServiceCheck, isKept: boolean, detail: string): void {
    this.#judge.expect(check, isKept, this.#caller.program, () => detail);
  }
}

/** A full store has the same status, so only the message shows an overload. */
function isBusy({ message }: RpcError): boolean {
  return message === "etcdserver: too many requests";
}
