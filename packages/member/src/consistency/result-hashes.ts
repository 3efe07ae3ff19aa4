/** The running hashes of results that checks and the record of answers compare (application-10). */

import { Hash, type Outcome } from "@holdfast/library";

/** Adds the outcome of a command to the hash for its name. All releases must do that alike. */
export function hashOutcome(hashes: Map<string, Hash>, name: string, outcome: Outcome): void {
  let hash = hashes.get(name);
  if (hash === undefined) {
    hash = new Hash();
    hashes.set(name, hash);
  }
  // The messages of errors differ between versions of Node.
  if (outcome.kind === "failed") hash.word(0);
  else if (outcome.compared === undefined) hash.text(outcome.kind);
  else hash.bytes(outcome.compared);
}
