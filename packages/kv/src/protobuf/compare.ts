/** The conditions of a transaction: Compare in etcd's rpc.proto. */

import type { Compare } from "../request.ts";
import { choice, single, writeBytes, writeNumber, writeValue } from "./field.ts";
import { type Converted, converted, Message } from "./message.ts";
import type { ProtoReader } from "./proto-reader.ts";
import type { ProtoWriter } from "./proto-writer.ts";
import { BYTES, enumeration, INT64, LEASE_ID, type Scalar } from "./scalar.ts";

/** The message has a oneof for the operand, whose member need not fit the target. */
interface CompareContent extends Pick<Compare, "result" | "target" | "key" | "rangeEnd"> {
  readonly version?: number | undefined;
  readonly createRevision?: number | undefined;
  readonly modRevision?: number | undefined;
  readonly value?: Uint8Array | undefined;
  readonly lease?: bigint | undefined;
}

/**
 * Unlike etcd, which takes a condition with an unknown result as true, we refuse such a request.
 */
const RESULT = enumeration<Compare["result"]>(
  "CompareResult",
  { equal: 0, greater: 1, less: 2, "not-equal": 3 },
  "equal",
);

const TARGET = enumeration<Compare["target"]>(
  "CompareTarget",
  { version: 0, create: 1, mod: 2, value: 3, lease: 4 },
  "version",
);

/** The members of the oneof have the numbers from here on, in the order of the targets. */
const OPERAND = 4;

const OPERANDS: Readonly<Record<Compare["target"], Scalar<Compare["operand"]>>> = {
  version: INT64,
  create: INT64,
  mod: INT64,
  value: BYTES,
  lease: LEASE_ID,
};

const CONTENT: Message<CompareContent> = new Message(
  "Compare",
  {
    result: single(1, "result", RESULT),
    target: single(2, "target", TARGET),
    key: single(3, "key", BYTES),
    version: choice(4, "version", INT64),
    createRevision: choice(5, "create_revision", INT64),
    modRevision: choice(6, "mod_revision", INT64),
    value: choice(7, "value", BYTES),
    lease: choice(8, "lease", LEASE_ID),
    rangeEnd: single(64, "range_end", BYTES),
  },
  (blank) => ({ ...blank }),
);

export const COMPARE: Converted<CompareContent, Compare> = {
  ...converted(() => CONTENT, compareOf, contentOf),
  read: readCompare,
  write: writeCompare,
};

/** Each member decodes each condition. Most are about one key, with their fields in order. */
function readCompare(reader: ProtoReader): Compare {
  const end = reader.enter();
  const result = reader.oneIfNext(1, RESULT.values) ?? RESULT.zero;
  const target = reader.oneIfNext(2, TARGET.values) ?? TARGET.zero;
  const key = reader.spanIfNext(3);
  const type = OPERANDS[target];
  const hasOperand = reader.tagIfNext(OPERAND + TARGET.numbers[target], type.wire);
  const operand = hasOperand ? type.read(reader) : type.zero;
  let compare = { key, rangeEnd: BYTES.zero, result, target, operand } as Compare;
  if (reader.hasMore)
    compare = compareOf(CONTENT.readFields(reader, contentOf(compare), hasOperand));
  reader.leave(end);
  return compare;
}

function writeCompare(
  writer: ProtoWriter,
  { result, target, key, rangeEnd, operand }: Compare,
): void {
  const before = writer.length;
  const number = TARGET.numbers[target];
  writeBytes(writer, 64, rangeEnd);
  writeValue(writer, OPERANDS[target], OPERAND + number, operand);
  writeBytes(writer, 3, key);
  writeNumber(writer, 2, number);
  writeNumber(writer, 1, RESULT.numbers[result]);
  writer.varint(writer.length - before, 0);
}

/** If the member doesn't fit the target, the operand is 0 or empty, as in etcd. */
function compareOf(content: CompareContent): Compare {
  const { result, target, key, rangeEnd } = content;
  switch (target) {
    case "version":
      return { key, rangeEnd, result, target, operand: content.version ?? 0 };
    case "create":
      return { key, rangeEnd, result, target, operand: content.createRevision ?? 0 };
    case "mod":
      return { key, rangeEnd, result, target, operand: content.modRevision ?? 0 };
    case "value":
      return { key, rangeEnd, result, target, operand: content.value ?? BYTES.zero };
    case "lease":
      return { key, rangeEnd, result, target, operand: content.lease ?? LEASE_ID.zero };
  }
}

function contentOf({ result, target, key, rangeEnd, operand }: Compare): CompareContent {
  return {
    result,
    target,
    key,
    rangeEnd,
    version: target === "version" ? operand : undefined,
    createRevision: target === "create" ? operand : undefined,
    modRevision: target === "mod" ? operand : undefined,
    value: target === "value" ? operand : undefined,
    lease: target === "lease" ? operand : undefined,
  };
}
