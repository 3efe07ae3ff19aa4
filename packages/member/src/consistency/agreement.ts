/** The parts with which a member compares its state with that of the others, and replaces it. */

import type { Observe, Problem } from "@holdfast/cluster/internal";
import type { Index } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { Copies } from "./copies.ts";
import { CopyFiles, type CopyFolder } from "./copy-files.ts";
import { Digests } from "./digests.ts";
import { PARTS } from "./ledger-entries.ts";
import { Lineage } from "./lineage.ts";
import { Barrier, type Quarantine } from "./quarantine.ts";
import { ReplacedCopies } from "./replaced-copies.ts";
import { type Machines, Shadows } from "./shadows.ts";
import { Verdicts } from "./verdicts.ts";

export interface AgreementOptions extends Machines {
  readonly clock: Clock;
  readonly hashSeed: number;
  readonly observe: Observe;
  readonly folder: CopyFolder | undefined;
  /** There is something new to report, to judge or to check. */
  readonly wake: () => void;
  /** This member has taken a copy, or has given one to all. */
  readonly taken: () => void;
}

const CHECKING: Problem = {
  text: "has just started, and is checking its state against that of the others",
  isTrouble: true,
  isDifference: false,
};

export class Agreement {
  readonly lineage: Lineage = new Lineage();
  readonly quarantine: Quarantine = { state: new Barrier(), store: new Barrier() };
  readonly shadows: Shadows;
  readonly replaced: ReplacedCopies;
  readonly verdicts: Verdicts;
  readonly digests: Digests;
  readonly copies: Copies;

  constructor(options: AgreementOptions) {
    const { application, store, clock, hashSeed, observe, folder, wake } = options;
    const { lineage, quarantine } = this;
    const shadows = new Shadows({ application, store }, clock, hashSeed);
    const replaced = new ReplacedCopies(folder && new CopyFiles(folder, shadows), observe);
    const settled = replaced.settled.bind(replaced);
    const verdicts = new Verdicts({ lineage, quarantine, observe, settled });
    this.shadows = shadows;
    this.replaced = replaced;
    this.verdicts = verdicts;
    this.digests = new Digests({
      ...{ application, store, clock, observe, wake },
      forget: (check) => {
        if (check.index <= this.digests.liveAfter)
          verdicts.replayed(check, application.isConverted);
      },
    });
    this.copies = new Copies({
      ...{ shadows, replaced, verdicts, clock, observe },
      taken: (part, index, isChosen) => {
        this.digests.replaced();
        verdicts.replaced(part, index, isChosen);
        options.taken();
      },
    });
  }

  get problems(): readonly Problem[] {
    const { differences, isChecking } = this.verdicts;
    const all = Array.from(differences.values(), ({ text, isTrouble }) => {
      return { text, isTrouble, isDifference: true };
    });
    return isChecking ? [...all, CHECKING] : all;
  }

  /**
   * The log may still be needed: by a member that lags behind and may have the good state, or to
   * replay it with the earlier code (application-17).
   */
  get needsLog(): boolean {
    return !this.verdicts.isClear;
  }

  /** `restore` replaces both parts with the snapshot at `index`, at the start or later. */
  async restore(index: Index, restore: () => void | Promise<void>): Promise<void> {
    const { copies, digests, verdicts, replaced, shadows } = this;
    const { application, store } = shadows.own;
    const hasData = { state: application.logVersion > 0, store: store.store.revision > 1 };
    copies.drop();
    for (const part of PARTS) {
      if (!hasData[part]) continue;
      // The snapshot skips the reports that would show how that round has ended.
      replaced.settled(part, digests.lastReported(part), false);
      // A member that has just started has judged nothing yet, but its log has the reports.
      const isDisputed = verdicts.isDisputed(part) || digests.disputed.has(part);
      await replaced.beforeSnapshot(part, index, isDisputed);
    }
    await restore();
    digests.disputed.clear();
    digests.replaced();
    for (const part of PARTS) verdicts.replaced(part, index, false);
  }
}
