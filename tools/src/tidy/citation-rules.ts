/** A cited bug, fault or rule (`B12`, `fault:disk-full`) must be listed in its document. */

import type { Project, ProjectFile } from "../project.ts";
import type { Problem, Rule } from "./rule.ts";

const BUGS = "docs/internals/bug-catalogue.md";
const FAULTS = "docs/internals/faults.md";
const RULES = "docs/internals/protocol.md";

const RULE_ID =
  /(?<![\w-])(members|reads|identity|transfer|failover|sessions|tls|machine|log-time)-\d+(?![\w-])/g;

/** Not bugs: the servers in the paper's figures, and V8. */
const OTHER = /^(S\d|V8)$/;

export const citedIds: Rule = {
  id: "cited-ids",
  // The tests of the tools cite ids that don't exist.
  covers: ({ path }) => /\.(ts|mjs|md)$/.test(path) && !path.startsWith("tools/"),
  check: (file, project) => [
    ...unknownIds(file, /(?<![\w./])[A-Z]-?\d{1,2}(?![\w.]*\w)/g, project, BUGS),
    ...unknownIds(file, /(?<=\bfault:)[a-z][\w-]*/g, project, FAULTS),
    ...unknownIds(file, RULE_ID, project, RULES),
  ],
};

function unknownIds(
  file: ProjectFile,
  pattern: RegExp,
  project: Project,
  document: string,
): readonly Problem[] {
  const rows = project.find(({ path }) => path === document)?.text ?? "";
  return [...file.text.matchAll(pattern)]
    .filter(([id]) => !OTHER.test(id) && !new RegExp(`^\\| \`?${id}\`? \\|`, "m").test(rows))
    .map(({ 0: id, index }) => ({ offset: index, message: `${id} is not in ${document}` }));
}
