/**
 * A backup in the form that etcd's clients accept: padded with zeros to a multiple of 512 bytes,
 * and followed by its SHA-256.
 */

import { paddingAfter } from "@holdfast/member";
import { imageBytesIn, messageOf } from "@holdfast/replica";
import type { KvService } from "../service/kv-service.ts";
import { RpcError } from "../service/rpc-error.ts";
import type { SnapshotResponse } from "./maintenance-messages.ts";
import { CLUSTER_VERSION } from "./standing.ts";

/** Throws `RpcError`. */
export async function* snapshotResponses(service: KvService): AsyncGenerator<SnapshotResponse> {
  // Without a leader, this fails with the error that clients know.
  const header = await service.ask((store) => service.headerAt(store.revision));
  // It has the application's state too.
  service.store.quarantine.state.check();
  const hash = service.host.sha256();
  const common = { header, version: CLUSTER_VERSION };
  let imageBytes: number | undefined;
  let sent = 0;
  const next = (blob: Uint8Array): SnapshotResponse => {
    imageBytes ??= imageBytesIn(blob) ?? 0;
    hash.update(blob);
    sent += blob.length;
    const remainingBytes = Math.max(0, imageBytes + paddingAfter(imageBytes) - sent);
    return { remainingBytes, blob, ...common };
  };
  try {
    for await (const chunk of service.node.replica.backup()) yield next(chunk);
  } catch (cause) {
    throw noSnapshot(cause);
  }
  if (paddingAfter(sent) > 0) yield next(new Uint8Array(paddingAfter(sent)));
  yield { remainingBytes: 0, blob: hash.digest(), ...common };
}

function noSnapshot(cause: unknown): RpcError {
  return new RpcError("unavailable", `etcdserver: no snapshot: ${messageOf(cause)}`, { cause });
}
