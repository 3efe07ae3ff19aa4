/** Project rules that neither the compiler nor Biome can check. Part of `npm run check`. */

import { isCode, lineAt, type Project, type ProjectFile, readProject } from "./project.ts";
import type { Step } from "./steps.ts";
import { citedIds } from "./tidy/citation-rules.ts";
import { coreState } from "./tidy/core-state-rule.ts";
import { floorRules } from "./tidy/floor-rules.ts";
import { links } from "./tidy/link-rules.ts";
import { oldData } from "./tidy/old-data-rule.ts";
import { packageRules } from "./tidy/package-rules.ts";
import { removals } from "./tidy/removal-rule.ts";
import type { Rule } from "./tidy/rule.ts";
import { textRules } from "./tidy/text-rules.ts";

export const RULES: readonly Rule[] = [
  ...packageRules,
  ...floorRules,
  ...textRules,
  citedIds,
  links,
  removals,
  oldData,
  coreState,
];

export function tidyStep(root: string, filesMin: number): Step {
  return {
    name: "tidy",
    run() {
      const project = readProject(root);
      const details = tidy(project, filesMin);
      const summary = `${project.filter(isCode).length} source files, ${RULES.length} rules`;
      return { isOk: details.length === 0, summary, details };
    },
  };
}

/**
 * Returns a line for each problem: `path:line rule: message`. Fewer than `filesMin` source files,
 * or a rule that covers no file, count as problems too.
 */
export function tidy(project: Project, filesMin: number): readonly string[] {
  const count = project.filter(isCode).length;
  const tooFew = `found ${count} source files, expected at least ${filesMin}`;
  return [
    ...(count < filesMin ? [tooFew] : []),
    ...RULES.flatMap((rule) => {
      const files = project.filter(rule.covers);
      if (files.length === 0) return [`${rule.id} covers no file`];
      return files.flatMap((file) =>
        rule
          .check(file, project)
          .map(({ offset, message }) => describe(rule, file, offset, message)),
      );
    }),
  ];
}

function describe({ id }: Rule, { path, text }: ProjectFile, offset: number, message: string) {
  return `${path}:${lineAt(text, offset)} ${id}: ${message}`;
}
