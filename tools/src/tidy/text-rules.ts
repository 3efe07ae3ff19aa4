/** Rules that need only the text of a file. */

import { isCode, isTest, type ProjectFile } from "../project.ts";
import type { Problem, Rule } from "./rule.ts";

/** Biome breaks code at column 100, but not comments. Lines with a URL may be longer. */
const lineWidth: Rule = {
  id: "line-width",
  covers: isCode,
  check: (file) =>
    matches(file, /^(?!.*https?:\/\/)(?=\s*(?:\/\*|\*|\/\/)|.*\s\/\/).{101,}$/gm, () => {
      return "a comment has at most 100 columns";
    }),
};

const fileHeader: Rule = {
  id: "file-header",
  covers: isCode,
  check({ text }) {
    const isFound = /^(?:#![^\n]*\n)?\/\*\*[\s*]+[^\s*@](?:(?!\*\/).){10,}[.:!?)]\s*\*\//s.test(
      text,
    );
    const message = "must start with a comment that says what the file is for: /** ... . */";
    return isFound ? [] : [{ offset: 0, message }];
  },
};

const fileName: Rule = {
  id: "file-name",
  covers: isCode,
  check({ path }) {
    const isVague = /(^|[/.-])(util|helper|common|misc)s?[./-]/.test(path);
    return isVague ? [{ offset: 0, message: "must be named after what is in it" }] : [];
  },
};

const leftovers: Rule = {
  id: "leftovers",
  // The checksums in a lock file may contain any letters.
  covers: ({ path }) => !path.endsWith("package-lock.json"),
  // The brackets keep the pattern from matching itself.
  check: (file) => matches(file, /\b(?:TO[D]O|FIX[M]E|XX[X]|HA[C]K)\b/g, (mark) => `found ${mark}`),
};

const machineTraces: Rule = {
  id: "machine-traces",
  covers: () => true,
  check: (file) => [
    ...matches(
      file,
      /(?<=^|[\s"'`(=:,[])\/(?:home|root|work|mnt|farm|Users)\/[\w.]+|[A-Z]:\\Users\\/gm,
      (path) => `${path} is a path on one machine`,
    ),
    ...matches(
      file,
      /https?:\/\/(?!registry\.npmjs\.org[/"])[^/\s"]*(?:registry|npm|artifactory|nexus)[^/\s"]*\//g,
      (url) => `${url} is a private package registry`,
    ),
  ],
};

/** Without a seed, fast-check draws one, and the same commit may pass once and fail later. */
const propertySeeds: Rule = {
  id: "property-seeds",
  covers: (file) => isCode(file) && !file.path.startsWith("tools/"),
  // The formatter ends a call on its first line, or else on the next line with the same indent.
  check: ({ text }) =>
    [
      ...text.matchAll(
        /^( *)(?! ).*\bfc\.(?:assert|check|sample)\((?:.*(?:;|\) \{)$|[\s\S]*?^\1\S.*)/gm,
      ),
    ]
      .filter(([call]) => !/[{,]\s+seed\b[^{}]*\}/.test(call))
      .map(({ index }) => ({ offset: index, message: "give fast-check a seed: { seed: 1 }" })),
};

/** Biome finds `test.skip` and `test.only`. This finds `test.todo` and constant options. */
const testMarks: Rule = {
  id: "test-marks",
  // The tests of the tools contain such tests as text.
  covers: (file) => isTest(file) && !file.path.startsWith("tools/"),
  check: (file) =>
    matches(
      file,
      /\b(?:test|it|describe)\.todo\(|\{ (?:skip|todo|only): (?:true|["'`])/g,
      (mark) => {
        return `a test never runs: ${mark}`;
      },
    ),
};

function matches(
  { text }: ProjectFile,
  pattern: RegExp,
  message: (match: string) => string,
): readonly Problem[] {
  return [...text.matchAll(pattern)].map(({ 0: match, index }) => ({
    offset: index,
    message: message(match),
  }));
}

export const textRules: readonly Rule[] = [
  lineWidth,
  fileHeader,
  fileName,
  leftovers,
  machineTraces,
  propertySeeds,
  testMarks,
];
