/**
 * Only the core changes its state, because its tests and the model checker see no other change.
 * The type `Raft` is public and has writable fields, so the compiler can't enforce that. This rule
 * recognizes the state by the names that the code gives to it.
 */

import type { Rule } from "./rule.ts";

/** In other packages, `log` and `role` also mean the log output and the roles of users. */
const IN_REPLICA = writesTo("raft|log|role|outbox");
const ELSEWHERE = writesTo("raft");

export const coreState: Rule = {
  id: "core-state",
  covers: ({ path }) => /^packages\/(replica|member|node|server|cli)\/src\/.*\.ts$/.test(path),
  check({ path, text }) {
    const writes = text.matchAll(path.startsWith("packages/replica/") ? IN_REPLICA : ELSEWHERE);
    const message = "changes the state of the core: step an input, or add a function to the core";
    return [...writes].map(({ index }) => ({ offset: index, message }));
  },
};

function writesTo(names: string): RegExp {
  const assignment = String.raw`(?:\.\w+)+(?: (?:[-+]|\|\||&&|\?\?)?=\s|\+\+|--)`;
  const mutation = String.raw`(?:\.\w+)*\.(?:push|splice|reset|truncateFrom|compactTo)\(`;
  const merge = String.raw`Object\.assign\((?:[\w#]+\.)*#?(?:${names})\b`;
  return new RegExp(String.raw`\b(?:${names})(?:${assignment}|${mutation})|${merge}`, "g");
}
