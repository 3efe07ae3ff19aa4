/** The conditions of a transaction: Compare in etcd's rpc.proto. */

import type { Compare } from "../request.ts";
import { choice, single } from "./field.ts";
import { type Converted, converted, Message } from "./message.ts";
import { BYTES, enumeration, INT64, LEASE_ID } from "./scalar.ts";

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

export const COMPARE: Converted<CompareContent, Compare> = converted(
  () => CONTENT,
  compareOf,
  contentOf,
);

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
