/** Makes members write the entries of a cluster before format 6, until the result is called. */

import type { TestContext } from "node:test";
import { type Machine, nextVersion } from "@holdfast/library";
import { Releases } from "../src/application/releases.ts";
import { MemberMachine } from "../src/state/member-machine.ts";

const { prototype } = MemberMachine;

/** The ledger's entries for a version have no `format`, nor what came with format 7. */
export function withoutLedgerFormat(t: TestContext): () => void {
  const { ledgerEntry } = prototype;
  const { isUnsettled } = Releases.prototype;
  const satisfied = new Set<Releases | undefined>();
  let asked: Releases | undefined;
  const mocks = [
    t.mock.method(Releases.prototype, "isUnsettled", function (this: Releases, kind: never) {
      asked = this;
      return !satisfied.has(this) && isUnsettled.call(this, kind);
    }),
    t.mock.method(prototype, "ledgerEntry", function (this: MemberMachine, entry: never) {
      const { format, isAtomic: _a, fields: _f, upgrades: _u, ...rest } = Object(entry);
      // The member repeats a version only to add the format, and its calls would wait for that.
      if (format && rest.version === this.application.agreed?.version) satisfied.add(asked);
      return ledgerEntry.call(this, rest);
    }),
  ];
  return () => {
    for (const { mock } of mocks) mock.restore();
  };
}

/**
 * Version 2 of a machine, rewritten from an `upgrade` without `previous`. It replays version 1 only
 * if that version isn't atomic, as none of 0.10 is.
 */
export function afterPlaceholder<S extends object, C, Q>(
  declared: Machine<S, C, Q>,
  upgrade: (old: S) => S,
): Machine<S, C, Q> {
  const placeholder = { state: () => ({}), commands: {} };
  return nextVersion(placeholder, { ...declared, upgrade } as never) as never;
}
