/** The verdict if the members are well, but jobs or locks have problems. */

import type { ScheduleTotals, WorkProblem } from "@holdfast/server";
import type { Verdict } from "./verdict.ts";
import { counted, formatCount } from "./words.ts";

/** A longer name would wrap the headline. */
const NAME_MAX = 24;
const OTHERS_MAX = 2;
/** If more jobs than this are in one state, the headline has their number instead of names. */
const NAMES_MAX = 3;

/** `problems` has at most 100 jobs, while `totals` counts all of them. */
export function judgeWork(
  problems: readonly WorkProblem[],
  totals: ScheduleTotals | undefined,
): Verdict | undefined {
  const crowdOf = ({ state }: WorkProblem): number | undefined => {
    const count = state === "blocked" || state === "lost" ? 0 : (totals?.states[state] ?? 0);
    return count > NAMES_MAX ? count : undefined;
  };
  // One problem stands for each crowd.
  const [first, ...others] = problems.filter(
    (one) => !crowdOf(one) || problems.find(({ state }) => state === one.state) === one,
  );
  if (first === undefined) return undefined;
  const summary = (problem: WorkProblem): string => {
    const { kind, name, state } = problem;
    const crowd = crowdOf(problem);
    if (crowd !== undefined) return `${formatCount(crowd)} jobs are ${state}.`;
    return `The ${kind} ${name.length > NAME_MAX ? `${name.slice(0, NAME_MAX)}…` : name} is ${state}.`;
  };
  // Many failing jobs must not hide a blocked lock, so each state is named before any comes twice.
  const seen = new Set([first.state]);
  const unlike = others.filter(({ state }) => !seen.has(state) && seen.add(state));
  const named = [...new Set([...unlike, ...others])].slice(0, OTHERS_MAX);
  const rest = others.length - named.length;
  const more = rest > 0 ? ` At least ${counted(rest, "more has", "more have")} a problem.` : "";
  return {
    headline: [first, ...named].map(summary).join(" "),
    reason: first.text.replaceAll("`", "") + more,
  };
}

/** Open failures are in the past, so they leave the headline alone. */
export function withOpenFailures(verdict: Verdict, totals: ScheduleTotals | undefined): Verdict {
  if (!totals?.openFailures) return verdict;
  const open = counted(totals.openFailures, "open failure", "open failures");
  return { ...verdict, reason: `${verdict.reason} The jobs have ${open}.` };
}
