/** Planted bugs that let an overload feed itself. */

import type { PlantedBug } from "./bug.ts";
import { inLibrary } from "./checks.ts";

function bug(
  name: string,
  title: string,
  rule: string,
  [file, find, put]: readonly [file: string, find: string, put: string],
): PlantedBug {
  const changes = [{ file: `${file}.js`, find, put }];
  return { name, title, cites: [rule], changes, ...inLibrary("overload", ["overload:"]) };
}

const WINDOW = "library/waiting/call-window";

export const LIBRARY_OVERLOAD_BUGS: readonly PlantedBug[] = [
  bug("resend-appended", "Each resend of a command becomes an entry", "sessions-14", [
    "replica/requests/logged-commands",
    "#unappliedAt(command) {",
    "#unappliedAt(command) { return 0;",
  ]),
  bug("calls-unlimited", "A process sends all calls at once", "overload-1", [
    WINDOW,
    "return this.#isOpen || this.#inFlight <",
    "return true || this.#inFlight <",
  ]),
  bug("member-calls-unlimited", "Only clients limit their calls in flight", "overload-1", [
    "member/calls/paced-proposals",
    "this.#window.run(deadline, (slot) => calls.propose(bytes, deadline, this.#lane, slot))",
    "calls.propose(bytes, deadline, this.#lane)",
  ]),
  bug("all-commands-admitted", "The leader appends commands however it lags", "overload-6", [
    "replica/requests/admission-queue",
    "const BACKLOG_MS_MAX = 500;",
    "const BACKLOG_MS_MAX = 1e9;",
  ]),
  bug("renewals-wait-for-machine", "A renewal is answered only when it is applied", "overload-7", [
    "member/store/renewals/renewal-relay",
    "replica.backlog.lagMs >= LAG_MS",
    "false",
  ]),
  bug("late-calls-sent", "A call is sent however little time it has left", "overload-2", [
    WINDOW,
    "this.#hasTime(next, isBurst ? 0.5 : 2)",
    "next.limits.timeoutMs > 0",
  ]),
];
