/**
 * A transaction of `holdfast import` that is beyond the limits of a request. A revision of the
 * source can be: the import adds to it, and deleted ranges and the library write more at once.
 */

import { BYTES, Message, repliesOf, single, TXN_REQUEST, TXN_RESPONSE } from "@holdfast/kv";
import type { Remote } from "../grpc/grpc-client.ts";
import type { Call } from "../rpc/call.ts";
import { type Method, streaming } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { RpcError } from "../service/rpc-error.ts";

/** The chunks of a call make up an encoded `TxnRequest`. */
interface Chunk {
  readonly bytes: Uint8Array;
}

const CHUNK: Message<Chunk> = new Message("WriteChunk", { bytes: single(1, "bytes", BYTES) });

export const IMPORT_WRITE: Remote<Chunk, NonNullable<ReturnType<typeof TXN_RESPONSE.decode>>> = [
  "holdfast.Import/Write",
  CHUNK,
  TXN_RESPONSE,
];

/** The default of the largest command. The log refuses what exceeds the actual one. */
const EXTRA_BYTES = 8 << 20;

export function importWriteMethod(service: KvService): Method {
  const requestBytesMax = service.limits.requestBytesMax + EXTRA_BYTES;
  const limits = { requestBytesMax, operationsMax: Number.POSITIVE_INFINITY };
  let receiving: Call | undefined;
  return streaming({
    name: IMPORT_WRITE[0],
    paths: [],
    request: CHUNK,
    response: TXN_RESPONSE,
    async *answer(chunks, call) {
      // One at a time bounds the memory. The newer one wins, as the older may have lost its client.
      receiving?.fail(new RpcError("unavailable", "Another write of an import has begun"));
      receiving = call;
      const encoded = await joined(chunks, requestBytesMax).finally(() => {
        if (receiving === call) receiving = undefined;
      });
      const request = TXN_REQUEST.decode(encoded);
      if (request === undefined) {
        throw new RpcError("invalid-argument", "The chunks must make up a TxnRequest");
      }
      const txn = await service.execute<"txn">(request, call, undefined, limits);
      const { kind, header, succeeded } = txn;
      yield { kind, header, succeeded, responses: repliesOf(txn, header.revision) };
    },
  });
}

async function joined(chunks: AsyncIterable<Chunk>, bytesMax: number): Promise<Uint8Array> {
  const all = new Uint8Array(bytesMax);
  let length = 0;
  for await (const { bytes } of chunks) {
    if (length + bytes.length > bytesMax) {
      throw new RpcError("invalid-argument", "etcdserver: request is too large");
    }
    all.set(bytes, length);
    length += bytes.length;
  }
  return all.subarray(0, length);
}
