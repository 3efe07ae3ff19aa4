/** A table of the page, as data. */

export interface Table {
  /** Sentences above the rows. */
  readonly intro?: string;
  readonly heads: readonly Head[];
  /** A row with one cell is a remark on the row before it. */
  readonly rows: readonly (readonly Cell[])[];
  /** Such as "2 locks". */
  readonly count: string;
  /** What is missing in the rows, or that there are none. */
  readonly note: string;
}

/** Title and width of a column. Widths are fixed, so that nothing moves when a number changes. */
export type Head = readonly [
  title: string,
  width: "key" | "id" | "fact" | "number" | "runs" | "actions",
];

export type Cell = string | KeyCell | TextCell | ActionCell | StripCell;

/** A key, or a range of keys. */
export interface KeyCell {
  readonly label: string;
  /** Follows the label. */
  readonly note?: string;
  /** In small type and the alarm color, below the label. */
  readonly alarm?: string;
  /** A click opens this key, which is in base64. */
  readonly key?: string;
  /** A click lists the keys that begin with this text. */
  readonly prefix?: string;
}

/** The buttons of a schedule. */
export interface ActionCell {
  readonly job: string;
  readonly buttons: readonly JobButton[];
}

export interface JobButton {
  readonly action: "run" | "retry" | "dismiss" | "pause" | "resume" | "cancel";
  readonly label: string;
  readonly isDisabled?: boolean;
  /** The due time of the run to retry or dismiss. */
  readonly dueAt?: number;
  readonly title?: string;
}

/** The history of a schedule, oldest first. A click opens it as a table. */
export interface StripCell {
  readonly job: string;
  readonly bars: readonly Bar[];
}

export interface Bar {
  /** `made-up` is a failure whose time has succeeded in a later run, or that was dismissed. */
  readonly kind: "ok" | "failed" | "made-up" | "skipped";
  /** From 0 to 1. */
  readonly height: number;
  /** The runs after it are no longer in the history. */
  readonly isOld: boolean;
  readonly title: string;
}

export interface TextCell {
  readonly text: string;
  /** In small type below it. */
  readonly detail: string;
  readonly isTrouble?: boolean;
  /** It stands out, although it is no trouble. */
  readonly isMarked?: boolean;
}
