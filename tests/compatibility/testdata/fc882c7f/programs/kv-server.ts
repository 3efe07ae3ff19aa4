/** Embeds the key-value server, as `holdfast serve` of this release does. */

import {
  decodeKvCommand, encodeKvCommand, HttpApi, type HttpApiOptions, type KeyValue, type KvCommand,
  KvMachine, type KvResult, KvService, type KvServiceOptions, KvSnapshotError, type RangeRequest,
  type RangeResult, type ReplicatedNode, RpcError,
} from "@holdfast/cli";
import { openNode } from "holdfast";

const bytes = (text: string) => new TextEncoder().encode(text);
const command: KvCommand = { kind: "delete-range", key: bytes("a"), rangeEnd: bytes("b") };
console.log(encodeKvCommand(command).join(), JSON.stringify(decodeKvCommand(encodeKvCommand(command))));

async function start() {
  const machine = new KvMachine();
  const place = { id: 1, dir: "kv", listen: "127.0.0.1:0", peers: { 1: "127.0.0.1:10901" } };
  const node: ReplicatedNode<KvResult> = await openNode({ ...place, machine, snapshot: { everyEntries: 2 } });
  const options: KvServiceOptions = { node, machine, clusterId: 7, id: 1, requestTimeoutMs: 60_000 };
  return { node, machine, service: new KvService(options) };
}

const { node, service } = await start();
const options: HttpApiOptions = { service, address: { host: "127.0.0.1", port: 0 } };
const api = await HttpApi.open(options);
async function call(path: string, body?: object) {
  const request = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
  const response = await fetch(`http://127.0.0.1:${api.address.port}${path}`, request);
  const text = (await response.text()).trim().replace(/"raft_term":"\d+"/, '"raft_term":"?"');
  return `${path} ${response.status} ${text}`;
}
for (const key of ["a", "b", "c", "a"]) {
  console.log(await call("/v3/kv/put", { key: btoa(key), value: btoa(`of ${key}`), prev_kv: true }));
}
console.log(await call("/v3/kv/deleterange", { key: btoa("b"), prev_kv: true }));
console.log(await call("/v3/kv/range", { key: btoa("a"), range_end: btoa("z"), limit: 1 }));
console.log(await call("/v3/kv/put", { key: btoa("a"), lease: 1 }));
console.log(await call("/v3/kv/put"));
console.log(await call("/health"));
console.log((await call("/status")).match(/"role":"\w+"|"store":{.*?}/g));
await api.close(1000);
await node.close();
await service.put({ key: bytes("late"), value: bytes("") }).catch((error) => {
  if (error instanceof RpcError) console.log(error.code, error.httpStatus, error.message);
});

const again = await start();
const all: RangeRequest = { key: bytes("a"), rangeEnd: bytes("\0"), limit: 0, keysOnly: false, countOnly: false };
const { pairs }: RangeResult = await again.service.range(all, { serializable: false });
console.log(pairs.map(({ key, version, modRevision }: KeyValue) => [key[0], version, modRevision]));
const snapshot = Buffer.concat([...again.machine.snapshot()]);
console.log(snapshot.toString("hex"));
await again.node.close();

async function* cutShort() {
  yield snapshot.subarray(0, -3);
}
await new KvMachine().restore(cutShort()).catch((error) => {
  if (error instanceof KvSnapshotError) console.log(error.code, error.message);
});
