/** The delete of a key that was read, for cleanups that run beside other writers. */

import type { KeyValue, Operation } from "@holdfast/kv";

/** It has no effect if the key has been written since. */
export function deleteIfSame({ key, modRevision }: KeyValue): Operation {
  const compare = [{ key, target: "mod", result: "equal", operand: modRevision }] as const;
  return { kind: "txn", compare, success: [{ kind: "delete-range", key }] };
}
