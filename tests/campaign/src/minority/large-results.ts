/** Commands whose results are too large for a session, so that a resend can't fetch them. */

import { Unknown } from "@holdfast/library";
import { reportOf } from "../library/application.ts";
import type { Checker } from "../library/checks/checker.ts";

/** Awaits the answer to the command `report` with this id. `mayBeLost` is asked afterwards. */
export async function checkReport(
  checker: Checker,
  id: number,
  answer: Promise<unknown>,
  mayBeLost: () => boolean,
): Promise<void> {
  const end = await answer.catch((error: unknown) => error);
  const isKept =
    end === reportOf({ id }) ||
    checker.judge.excuses("result-not-kept", end instanceof Unknown && mayBeLost());
  checker.expect("minority: large results arrive", isKept, String(end).trimEnd());
}
