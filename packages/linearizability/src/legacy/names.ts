/** The names that these types had in release fc882c7. */

export type {
  /** @deprecated Use `AppendOnlyList`. */
  AppendOnlyList as Grown,
} from "../append-list.ts";
export type {
  /** @deprecated Use `SearchHints`. */
  SearchHints as Foresight,
  /** @deprecated Use `TypeGuards`. */
  TypeGuards as Guards,
} from "../model.ts";
export type {
  /** @deprecated Use `ObservedOutput`. */
  ObservedOutput as Seen,
  /** @deprecated Use `RecordedHistory`. */
  RecordedHistory as Recorded,
} from "../operation.ts";
export type {
  /** @deprecated Use `LongestOrder`. */
  LongestOrder as Nearest,
} from "../shrink.ts";
