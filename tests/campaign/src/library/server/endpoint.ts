/** etcd's table of methods on a simulated member: what `serve` makes, without the sockets. */

import { createHash, createHmac, timingSafeEqual } from "node:crypto";
import type { Member as MemberPort } from "@holdfast/member";
import { numberOf } from "@holdfast/replica";
import {
  Calls,
  ClusterService,
  DEFAULT_LIMITS,
  etcdMethods,
  Gate,
  type Host,
  KvService,
  type KvServiceOptions,
  type Method,
} from "@holdfast/server";
import type { Member } from "../world/member.ts";
import type { Program } from "../world/program.ts";

const FOUNDERS_MAX = 9;

export class EtcdApi {
  readonly calls: Calls;
  /** By the last part of their names. */
  readonly #methods: ReadonlyMap<string, Method>;

  /** `dateOffsetMs` is the error of its date. */
  constructor(program: Program, port: MemberPort, dateOffsetMs = 0) {
    const { replica, membership } = port;
    const status = () => {
      const own = replica.status();
      return { ...own, id: numberOf(own.id), leader: numberOf(own.leader) };
    };
    const roster = {
      list: () => membership.list().map((one) => ({ ...one, name: "", clientUrls: [] })),
      refresh: async () => {},
      // Each founder may come back.
      get highest() {
        return Math.max(FOUNDERS_MAX, ...membership.list().map(({ id }) => id));
      },
    };
    const node = {
      status,
      replica,
      members: membership,
      get standing() {
        return replica.standing;
      },
      get term() {
        return replica.term;
      },
      get logTimeMs() {
        return replica.logTimeMs;
      },
    };
    const service = new KvService({
      node,
      store: port.store,
      inspector: { watchers: new Map() },
      limits: { ...DEFAULT_LIMITS, progressMs: 700 },
      host: hostOf(program, dateOffsetMs),
    } as unknown as KvServiceOptions);
    const gate = new Gate(service);
    this.calls = new Calls(service, gate);
    const cluster = new ClusterService(service, { membership, roster } as never, false);
    const methods = etcdMethods(service, gate, cluster);
    this.#methods = new Map(methods.map((one) => [one.name.replace(/.*\./, ""), one]));
  }

  /** `name` is like `KV/Put`. */
  method(name: string): Method {
    const method = this.#methods.get(name);
    if (method === undefined) throw new Error(`There is no method ${name}`);
    return method;
  }
}

/** The methods of a member of the library's world. */
export class Endpoint extends EtcdApi {
  readonly program: Program;
  readonly member: Member;

  constructor(program: Program, dateOffsetMs = 0) {
    const { member } = program;
    if (member?.parts === undefined) throw new Error(`${program.name} isn't an open member`);
    super(program, member.parts.port, dateOffsetMs);
    this.program = program;
    this.member = member;
  }
}

/** Takes the place of scrypt. Its result has 64 bytes. */
export function quickHash(password: string, salt: Uint8Array): Buffer {
  return createHash("sha512").update(salt).update(password).digest();
}

function hostOf(program: Program, dateOffsetMs: number): Host {
  const dice = program.dice.fork(`host ${dateOffsetMs}`);
  return {
    date: () => program.platform.date() + dateOffsetMs,
    arrivals: () => new Promise((resolve) => program.clock.soon(resolve)),
    randomBytes: (length) => Buffer.from(Array.from({ length }, () => dice.between(0, 255))),
    sha256: () => createHash("sha256"),
    hmac: (key, data) => createHmac("sha256", key).update(data).digest(),
    scrypt: (password, salt) =>
      program.sleep(dice.between(1, 100)).then(() => quickHash(password, salt)),
    timingSafeEqual,
  };
}
