/** What the processes of an application report during an upgrade, and what they can be asked. */

/** Times are of the steady clock, which all processes of a machine share. */
export type Seen =
  | { readonly kind: "acknowledged"; readonly id: string; readonly value: string }
  | { readonly kind: "not-done"; readonly id: string }
  /** The signal of the lease had not fired between these times. */
  | {
      readonly kind: "held";
      readonly token: number;
      readonly fromMs: number;
      readonly toMs: number;
    }
  | { readonly kind: "job-started" | "job-done"; readonly job: string; readonly atMs: number }
  | { readonly kind: "job-skipped"; readonly job: string }
  /** A scheduled task has run to its end, and the signal of its lease had not fired. */
  | {
      readonly kind: "ran";
      readonly schedule: string;
      readonly dueAt: number;
      readonly attempt: number;
      readonly fromMs: number;
      readonly toMs: number;
    }
  | { readonly kind: "map-set"; readonly key: string; readonly value: number }
  | { readonly kind: "watched"; readonly before: number; readonly count: number }
  /** The time from before a key's `put` until after the first read that missed it. */
  | { readonly kind: "expired"; readonly ttlMs: number; readonly afterMs: number }
  | { readonly kind: "differs"; readonly text: string };

export type Release = "old" | "new";

export type Record = Seen & { readonly by: string; readonly release: Release };

/** How often each write has taken effect, and its value, by id. */
export type Writes = readonly (readonly [id: string, write: { times: number; value: string }])[];

export interface Contents {
  readonly writes: Writes;
  readonly map: readonly (readonly [string, number])[];
}

export type Request =
  | "trouble"
  | "hosts"
  | "lead"
  | "throw"
  | "rest"
  | "contents"
  | "version"
  | "activate";

export type Message = Seen | { readonly kind: "answer"; readonly value?: unknown };
