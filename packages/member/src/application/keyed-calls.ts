/**
 * Makes the entries for commands with an idempotency key (application-33).
 *
 * Only the log can say whether a key has a record, as this member may lag. So a call that can't run
 * goes into the log all the same, without its input. It has the answer that applies if there is no
 * record, such as the verdict of the validator.
 */

import {
  type Call,
  type CallOptions,
  encodeNotDone,
  encodeUnvalidated,
  type KeyTerms,
  lacksKeys,
  NotDone,
  type Valid,
} from "@holdfast/library";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import type { Releases } from "./releases.ts";

/** A record that this member has is still there at the call's entry, if it lasts this long. */
const MARGIN_MS = 5000;
const EXPIRED = new NotDone("superseded", "The idempotency key has expired meanwhile: call again");

export class KeyedCalls {
  readonly #calls: MemberCalls;
  readonly #machine: MemberMachine;
  readonly #releases: Releases;

  constructor(calls: MemberCalls, machine: MemberMachine, releases: Releases) {
    this.#calls = calls;
    this.#machine = machine;
    this.#releases = releases;
  }

  /** Like `whyNot` of `Releases`. A member of 0.11 couldn't read the entry. */
  whyNot(name: string): NotDone | undefined {
    const hasKeys = this.#machine.application.agreed?.seed !== undefined;
    return this.#releases.whyNot(name) ?? (hasKeys ? undefined : lacksKeys());
  }

  /** Whether the newest state has a record of this key. Rejects with `NotDone`. */
  async isRepeat(name: string, terms: KeyTerms, options: CallOptions): Promise<boolean> {
    const { application } = this.#machine;
    const id = application.keyHashes?.idOf(name, terms);
    return id !== undefined && (await this.#calls.read(() => this.#has(id, 0), options));
  }

  /**
   * `validate` runs the validator on the input of `call`, which it may change. Throws or rejects
   * with `ValueError` or `NotDone`.
   */
  entryOf(
    call: Omit<Call, "date">,
    terms: KeyTerms,
    validate: () => Valid | Promise<Valid>,
  ): Uint8Array | Promise<Uint8Array> {
    const machine = this.#machine;
    const { name, version, holder } = call;
    const hashes = machine.application.keyHashes?.of(name, terms, call.input);
    if (hashes === undefined) throw lacksKeys();
    const entry = (input: unknown, otherwise?: Uint8Array): Uint8Array => {
      const bytesMax = machine.recordQuota.forEntry();
      const keyed = { hashes, rememberMs: terms.rememberMs, bytesMax, otherwise };
      return machine.call({ name, input, date: machine.date(), version, holder, keyed });
    };
    const refusal = this.#has(hashes, MARGIN_MS) ? EXPIRED : this.#releases.whyNot(name);
    if (refusal !== undefined) return entry(undefined, encodeNotDone(refusal));
    const refused = (error: unknown): Uint8Array => entry(undefined, encodeUnvalidated(error));
    let checked: Valid | Promise<Valid>;
    try {
      checked = validate();
    } catch (error) {
      return refused(error);
    }
    if (!(checked instanceof Promise)) return entry(checked.input);
    return checked.then(({ input }) => entry(input), refused);
  }

  #has(id: Uint8Array, forMs: number): boolean {
    const { records } = this.#machine.application;
    return records.find(id, this.#calls.replica.logTimeMs + forMs) !== undefined;
  }
}
