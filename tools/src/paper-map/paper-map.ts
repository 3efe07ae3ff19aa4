/** Generates the paper map: the code for each section of the paper and the thesis. */

import path from "node:path";
import type { Document } from "../documents.ts";
import { isCode, isTest, lineAt, type Project, type ProjectFile, packageOf } from "../project.ts";
import { syntaxOf, testTitleOf, walk } from "../syntax.ts";
import { type Citation, findCitations, plainComment, type Source } from "./citations.ts";

/** `tools/sections.json`: the titles of all sections that exist, by number. */
export type Sections = Readonly<Record<Source, Readonly<Record<string, string>>>>;

interface Mention extends Citation {
  readonly file: ProjectFile;
  readonly isTest: boolean;
  readonly line: number;
}

interface Passage {
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

const ORDER: readonly Source[] = ["paper", "figure", "thesis"];
const LABEL: Readonly<Record<Source, string>> = {
  paper: "§",
  figure: "Figure ",
  thesis: "Thesis §",
};

/** The packages that implement the protocol. The map lists no code from other packages. */
const MAPPED: readonly (string | undefined)[] = ["raft", "replica"];

/**
 * Faults are citations of sections that don't exist, in any package, and sections that the protocol
 * packages cite but no test does.
 */
export function paperMap(project: Project, sections: Sections, citationsMin: number): Document {
  const all = project.filter(isCited).flatMap(mentionsIn);
  const mentions = all.filter(({ file, isTest }) => isTest || MAPPED.includes(packageOf(file)));
  const faults = [...unknownSections(all, sections), ...untested(mentions, sections)];
  if (mentions.length < citationsMin) {
    faults.push(`found ${mentions.length} citations, expected at least ${citationsMin}`);
  }
  return { path: "docs/paper-map.md", text: render(mentions, sections), faults };
}

function isCited(file: ProjectFile): boolean {
  const folder = packageOf(file);
  // Most files cite nothing, and parsing them would take seconds.
  return isCode(file) && folder !== undefined && folder !== "testkit" && /§|Fig/.test(file.text);
}

function mentionsIn(file: ProjectFile): readonly Mention[] {
  // The sources of the course suite are tests.
  const isProof = isTest(file) || file.path.startsWith("tests/lab/");
  const comments = syntaxOf(file).comments.map(({ value, start, end }) => {
    return { text: plainComment(value), start, end };
  });
  return (isTest(file) ? withinTests(file, comments) : comments).flatMap(({ text, start }) =>
    findCitations(text).map((citation) => {
      return { ...citation, file, isTest: isProof, line: lineAt(file.text, start) };
    }),
  );
}

/** The titles of a file's tests, and the comments inside these tests. */
function withinTests(file: ProjectFile, comments: readonly Passage[]): readonly Passage[] {
  const tests: Passage[] = [];
  walk(syntaxOf(file).program, (node) => {
    const text = testTitleOf(node);
    if (text !== undefined) tests.push({ text, start: node.start, end: node.end });
  });
  const isInside = (comment: Passage): boolean =>
    tests.some(({ start, end }) => start <= comment.start && comment.end <= end);
  return [...comments.filter(isInside), ...tests];
}

function unknownSections(mentions: readonly Mention[], sections: Sections): readonly string[] {
  return mentions.flatMap(({ source, section, file, line }) => {
    if (Object.hasOwn(sections[source], section)) return [];
    return [
      `${file.path}:${line} cites ${LABEL[source]}${section}, which tools/sections.json lacks`,
    ];
  });
}

function untested(mentions: readonly Mention[], sections: Sections): string[] {
  // Figures summarize sections, so they need no tests.
  const ruled = ORDER.filter((source) => source !== "figure");
  return ruled.flatMap((source) =>
    Object.keys(sections[source]).flatMap((section) => {
      const ofSource = mentions.filter((mention) => mention.source === source);
      const inCode = ofSource.filter((mention) => mention.section === section && !mention.isTest);
      const covers = (mention: Mention): boolean =>
        mention.isTest &&
        (mention.section === section || mention.section.startsWith(`${section}.`));
      const first = inCode[0];
      if (first === undefined || ofSource.some(covers)) return [];
      const where = `${first.file.path}:${first.line}`;
      return [`${LABEL[source]}${section} is cited by code (${where}) and by no test`];
    }),
  );
}

function render(mentions: readonly Mention[], sections: Sections): string {
  const rows = ORDER.flatMap((source) =>
    Object.keys(sections[source])
      .sort(bySection)
      .flatMap((section) => {
        const links = mentions
          .filter((one) => !one.isTest && one.source === source && one.section === section)
          .map(({ file }) => `[${path.posix.basename(file.path)}](../${file.path})`);
        const title = `${LABEL[source]}${section} ${sections[source][section]}`;
        return links.length === 0 ? [] : [`| ${title} | ${[...new Set(links)].join(", ")} |`];
      }),
  );
  return `${[
    "# Paper map",
    "",
    "Where `raft` and `replica` implement the Raft paper (extended version) and the thesis. `npm run fix` generates this",
    "page from the citations in comments, and fails if no test cites a section. Figures only summarize, and need none.",
    "`git grep -F §5.4.2 -- '*.ts'` prints the rules and the tests of a section.",
    "",
    "| section | code |",
    "| --- | --- |",
    ...rows,
  ].join("\n")}\n`;
}

function bySection(a: string, b: string): number {
  const left = a.split(".").map(Number);
  const right = b.split(".").map(Number);
  for (let at = 0; at < Math.max(left.length, right.length); at += 1) {
    const difference = (left[at] ?? -1) - (right[at] ?? -1);
    if (difference !== 0) return difference;
  }
  return 0;
}
