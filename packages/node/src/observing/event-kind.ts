/** The kinds of events, so that editors can complete them. Later releases may add some. */

import type { MachineEvent } from "@holdfast/cluster/internal";

/**
 * The exported types of events must keep `string`, or a program's
 * `Record<NodeEvent["kind"], number>` would need every kind. Programs can't import this alias.
 * A conditional type drops its name, so that their declaration files spell out the result instead.
 */
export type WithKnownKind<Event> = Event extends unknown
  ? Omit<Event, "kind"> & { readonly kind: EventKind }
  : never;

type EventKind =
  | MachineEvent["kind"]
  | "connected"
  | "disconnected"
  | "slow"
  | "trouble"
  | "certificate"
  | "became-leader"
  | "leader-known"
  | "became-follower"
  | "became-candidate"
  | "stepped-down"
  | "transfer-began"
  | "transfer-failed"
  | "members-changed"
  | "listening"
  | "truncated"
  | "snapshot-taken"
  | "snapshot-installed"
  | "recovered"
  | "progress"
  | "open-directory"
  | "build-output"
  | "data-lost"
  | "rejected"
  | "bad-frame"
  | "refused-message"
  | "dropped"
  | "stalled"
  | "failed"
  | "missed"
  | "host"
  | "started"
  | (string & {});
