/** The users and the alarm of simulated clients. */

import type { Alarm, Command } from "@holdfast/kv";

/** May do everything. */
export const ROOT = "root";
/** May only use the keys for which its role has a permission. */
export const USER = "ann";
export const ROLE = "some-keys";

/** In runs with users, each store begins like this. */
export const WITH_USERS: readonly Command[] = [
  { kind: "user-add", name: ROOT },
  { kind: "user-grant-role", user: ROOT, role: ROOT },
  { kind: "user-add", name: USER },
  { kind: "role-add", name: ROLE },
  { kind: "user-grant-role", user: USER, role: ROLE },
  { kind: "auth-enable" },
];

/** The only alarm that clients raise. */
export const NO_SPACE: Alarm = { member: 1, type: "nospace" };
