/** The codec agrees with another implementation. Random bytes are decoded or refused. */

import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { test } from "node:test";
import fc from "fast-check";
import { decodeCommand } from "../src/protobuf/command.ts";
import { decodeUtf8, encodeUtf8 } from "../src/protobuf/utf8.ts";
import { MESSAGES, TABLES } from "./message-tables.ts";
import { testAgainstPeer } from "./protobuf-peer.ts";

testAgainstPeer(TABLES, {
  renamed: {
    "RequestOp.request_range": "range",
    "RequestOp.request_put": "put",
    "RequestOp.request_delete_range": "deleteRange",
    "RequestOp.request_txn": "txn",
    "ResponseOp.response_range": "range",
    "ResponseOp.response_put": "put",
    "ResponseOp.response_delete_range": "deleteRange",
    "ResponseOp.response_txn": "txn",
    "WatchRequest.create_request": "create",
    "WatchRequest.cancel_request": "cancel",
    "WatchRequest.progress_request": "progress",
    "AlarmMember.memberID": "member",
    "AlarmMember.alarm": "type",
    "AlarmRequest.memberID": "member",
    "AlarmRequest.alarm": "type",
    "Permission.permType": "type",
    "AuthRoleGrantPermissionRequest.perm": "permission",
    "AuthRoleGetResponse.perm": "permissions",
    "StatusResponse.dbSize": "size",
    "StatusResponse.dbSizeInUse": "sizeInUse",
  },
  omitted: ["isLearner", "storageVersion", "dbSizeQuota", "downgradeInfo"].map(
    (name) => `StatusResponse.${name}`,
  ),
});

test("random bytes are decoded or refused", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      decodeCommand(bytes);
      for (const message of MESSAGES) message.decode(bytes);
    }),
    { numRuns: 2000, seed: 1 },
  );
});

test("text is encoded as Node does it, also if it is long or has half of a surrogate pair", () => {
  const edges = "\0\x7f\x80\u07ff\u0800\ud7ff\ue000\ufeff\uffff\u{10000}\u{10ffff}";
  for (const text of ["", edges.repeat(2000), "\ud800", "\udfff\ud800a", "\ufeffa"]) {
    const bytes = Buffer.from(text);
    assert.ok(bytes.equals(encodeUtf8(text)));
    assert.equal(decodeUtf8(bytes), bytes.toString());
  }
});

test("exactly the bytes that aren't UTF-8 are refused as text", () => {
  const firsts = [0x7f, 0x80, 0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5, 0xf8, 0xff];
  const others = [[], [0x7f], [0x80], [0x8f], [0x90], [0x9f], [0xa0], [0xbf], [0xc0]];
  let all = firsts.map((first) => [first]);
  for (let more = 0; more < 3; more++) {
    all = all.flatMap((start) => others.map((next) => [...start, ...next]));
  }
  for (const bytes of all.map((one) => Buffer.from(one))) {
    assert.equal(decodeUtf8(bytes), isUtf8(bytes) ? bytes.toString() : undefined);
  }
});
