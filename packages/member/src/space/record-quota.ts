/**
 * Bounds the memory of the records of idempotency keys (application-33). The member that takes a
 * call writes the bound into its entry, so all members refuse the same calls, however many are in
 * flight.
 */

import type { ApplicationMachine, Observe } from "@holdfast/library";
import { type Quota, sizeText, WARNING_SHARE } from "./quota.ts";

/** The records get this share of the quota for keys, in addition to that quota. */
const QUOTA_SHARE = 1 / 2;

export class RecordQuota {
  readonly #application: ApplicationMachine;
  readonly #quota: Quota;
  readonly #observe: Observe;
  #hasWarned = false;

  constructor(application: ApplicationMachine, quota: Quota, observe: Observe) {
    this.#application = application;
    this.#quota = quota;
    this.#observe = observe;
  }

  /** It follows the smallest member. Infinity if there is no quota. */
  get bytes(): number {
    return QUOTA_SHARE * this.#quota.memoryBytes;
  }

  /** The predicate of a sentence about this member; undefined while the bound is far away. */
  get warning(): string | undefined {
    const { bytes, count } = this.#application.records;
    if (count === 0 || bytes < WARNING_SHARE * this.bytes) return undefined;
    const usage = `${count} idempotency keys in ${sizeText(bytes)} of ${sizeText(this.bytes)}`;
    const remedy = "lower rememberMs, return smaller results, or give all members more memory";
    return `holds ${usage}, and refuses new ones beyond that: ${remedy}`;
  }

  /** The bound for the entry of a call, less the bytes that members don't count alike. */
  forEntry(): number {
    const { bytes, agreedBytes } = this.#application.records;
    const isNear = bytes >= WARNING_SHARE * this.bytes;
    const text = isNear && !this.#hasWarned && this.warning;
    if (text) this.#observe({ kind: "quota", subject: "idempotency keys", text });
    this.#hasWarned = isNear;
    return Math.floor(this.bytes - (bytes - agreedBytes));
  }
}
