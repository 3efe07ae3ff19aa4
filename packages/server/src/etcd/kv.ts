/** The service KV: ranges, puts, deletions, transactions and compactions. */

import {
  COMPACTION_REQUEST,
  COMPACTION_RESPONSE,
  DELETE_RANGE_REQUEST,
  DELETE_RANGE_RESPONSE,
  type Message,
  PUT_REQUEST,
  PUT_RESPONSE,
  RANGE_REQUEST,
  repliesOf,
  TXN_REQUEST,
  TXN_RESPONSE,
} from "@holdfast/kv";
import { type Encoding, type Method, unary } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { type Reply, rangeBody, replyBody } from "./kv-json.ts";
import { encodeRange, encodeReply, RANGE_LIMIT } from "./kv-protobuf.ts";

export function kvMethods(service: KvService): Method[] {
  const jsonLimit = { bytesMax: service.limits.jsonResponseBytesMax };
  return [
    unary({
      name: "etcdserverpb.KV/Range",
      paths: ["kv/range"],
      access: "user",
      request: RANGE_REQUEST,
      response: { encode: encodeRange, toJson: rangeBody },
      isRead: true,
      answer: (request, call) =>
        service.range(request, call, call.format === "json" ? jsonLimit : RANGE_LIMIT),
    }),
    unary({
      name: "etcdserverpb.KV/Put",
      paths: ["kv/put"],
      access: "user",
      request: PUT_REQUEST,
      response: inParts(PUT_RESPONSE),
      answer: (request, call) => service.execute(request, call, call.encoded),
    }),
    unary({
      name: "etcdserverpb.KV/DeleteRange",
      paths: ["kv/deleterange"],
      access: "user",
      request: DELETE_RANGE_REQUEST,
      response: inParts(DELETE_RANGE_RESPONSE),
      answer: (request, call) => service.execute(request, call, call.encoded),
    }),
    unary({
      name: "etcdserverpb.KV/Txn",
      paths: ["kv/txn"],
      access: "user",
      request: TXN_REQUEST,
      response: inParts(TXN_RESPONSE),
      async answer(request, call) {
        const txn = await service.transact(request, call, call.encoded);
        const { kind, header, succeeded } = txn;
        return { kind, header, succeeded, responses: repliesOf(txn, header.revision) };
      },
    }),
    unary({
      name: "etcdserverpb.KV/Compact",
      paths: ["kv/compaction"],
      request: COMPACTION_REQUEST,
      response: COMPACTION_RESPONSE,
      answer: (request, call) => service.execute(request, call),
    }),
  ];
}

/** A response with many keys is encoded while it is sent. */
function inParts<R extends Reply>(message: Message<R>): Encoding<R> {
  return { encode: (reply) => encodeReply(message, reply), toJson: replyBody };
}
