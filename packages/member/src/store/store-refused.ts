/** A refusal of the store as an error: `Refused` for the library, a status for etcd's API. */

import {
  type Refusal,
  type StoreErrorCode,
  type StoreErrorStatus,
  storeErrorStatus,
  storeErrorText,
} from "@holdfast/kv";
import { Refused } from "@holdfast/library";

export class StoreRefused extends Refused {
  readonly status: StoreErrorStatus;
  /** Undefined if the rule is the member's own, and etcd has no such error. */
  readonly storeError: StoreErrorCode | undefined;

  constructor(status: StoreErrorStatus, message: string, storeError?: StoreErrorCode) {
    super(message);
    this.storeError = storeError;
    this.status = status;
  }
}

export function storeRefused(code: StoreErrorCode): StoreRefused {
  return new StoreRefused(storeErrorStatus(code), storeErrorText(code), code);
}

/** Throws `StoreRefused` if the store has refused. */
export function accepted<T extends object>(answer: T | Refusal): T {
  if ("error" in answer) throw storeRefused(answer.error);
  return answer;
}
