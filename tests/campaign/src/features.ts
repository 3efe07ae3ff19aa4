/** Faults hide where two features meet, so a campaign counts the runs for each pair of these. */

export const FEATURES = [
  "discovery",
  "restore",
  "changed code",
  "values on disk",
  "long log",
  "overload",
  "sized disks",
  "auth",
  "schedules",
  "priorities",
  "etcd's methods",
  "older release",
] as const;

/** What makes a run of members realistic. A campaign prints the share of its runs with each. */
export const CONDITIONS = [
  "timed syncs",
  "torn writes",
  "maybe points",
  "default options",
] as const;

export type RunFeature = (typeof FEATURES | typeof CONDITIONS)[number];

export class FeatureMatrix {
  readonly #runs = new Map<string, number>();

  get isEmpty(): boolean {
    return this.#runs.size === 0;
  }

  /** Counts one run. */
  add(features: readonly RunFeature[]): void {
    for (const one of features) {
      for (const other of features)
        this.#runs.set(`${one}+${other}`, this.runsWith(one, other) + 1);
    }
  }

  runsWith(one: RunFeature, other: RunFeature = one): number {
    return this.#runs.get(`${one}+${other}`) ?? 0;
  }

  /** The pairs of features that no run has had together. */
  get unmet(): readonly (readonly [RunFeature, RunFeature])[] {
    return FEATURES.flatMap((one, at) =>
      FEATURES.slice(at + 1).map((other) => [one, other] as const),
    ).filter(([one, other]) => this.runsWith(one, other) === 0);
  }

  /** The lower half of the matrix. Its diagonal has the runs with each feature. */
  get lines(): readonly string[] {
    const line = (label: string, cells: readonly (number | string)[]): string =>
      label.padEnd(17) + cells.map((cell) => String(cell).padStart(6)).join("");
    const rows = FEATURES.map((one, at) => {
      const cells = FEATURES.slice(0, at + 1).map((other) => this.runsWith(one, other) || "-");
      return line(`${String(at + 1).padStart(2)} ${one}`, cells);
    });
    const numbers = FEATURES.map((_, at) => at + 1);
    return [line("", numbers), ...rows];
  }
}
