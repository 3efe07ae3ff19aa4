/** The text of the error reference. The errors of an application's calls come first. */

export interface ListedError {
  readonly code: string;
  readonly className: string;
  /** The source file of the class. */
  readonly path: string;
  /** What happened, and what the caller can do. */
  readonly meaning: string;
  /** The values of the field `reason`, each as an item of a list. */
  readonly reasons: readonly string[];
}

/**
 * Codes that no public call throws and no operator meets. Holdfast catches these errors itself, or
 * only its own tools throw them. The command prints the message of an error, but not its code.
 */
const INTERNAL =
  /^(WAL_CLOSED|SIM_(PUMP|BUDGET|STALLED)|(MESSAGE|TRACE)_FORMAT|(CLI|HISTORY|WIRE)_\w+)$/;

interface Section {
  readonly title: string;
  /** Matches the source file and the code of an error, with a space between them. */
  readonly errors: RegExp;
  /** For errors whose messages name the remedy. Each meaning keeps only its first sentence. */
  readonly remedy?: string;
}

/** An error belongs to the first section that matches it. */
const SECTIONS: readonly Section[] = [
  { title: "Calls", errors: /^packages\/library\/|\/members-error\.ts / },
  {
    title: "Options and addresses",
    errors: /^packages\/(member|node\/src\/(disk|errors|basics\/network-errors))|config/,
  },
  {
    title: "Data that a member refuses",
    errors: /\/identity-errors\.ts | (WAL_DAMAGED|STORE_GAP|STORE_INCOMPLETE)$/,
    remedy: "The message of each of these errors says what to do.",
  },
  { title: "The disk", errors: /^packages\/replica\/src\/(store\/|ports)/ },
  { title: "A running member", errors: /^packages\/(replica\/src\/errors|raft\/)/ },
  { title: "Simulations", errors: /^packages\/sim\// },
  { title: "Other errors", errors: /./ },
];

export function errorsPage(all: readonly ListedError[]): string {
  const errors = all.filter(({ code }) => !INTERNAL.test(code));
  const sections = SECTIONS.flatMap((section) => {
    const own = errors.filter((error) => sectionOf(error) === section);
    return own.length === 0 ? [] : blocksOf(section, own);
  });
  const reasons = errors
    .filter((error) => error.reasons.length > 0)
    .flatMap(({ className, reasons: items }) => [
      `### Reasons of \`${className}\``,
      items.map((item) => `- ${markdown(item)}`).join("\n"),
    ]);
  return `${[
    "# Errors",
    "<!-- `npm run fix` generates this page from the comments on the error classes. -->",
    "Each error has a `code`, and some also have a [`reason`](#reasons).\n" +
      "In a program, check these fields and not the message, because messages may change in any release.",
    ...sections,
    ...(reasons.length === 0 ? [] : ["## Reasons", ...reasons]),
  ].join("\n\n")}\n`;
}

function sectionOf({ path, code }: ListedError): Section | undefined {
  return SECTIONS.find(({ errors }) => errors.test(`${path} ${code}`));
}

function blocksOf({ title, remedy }: Section, errors: readonly ListedError[]): readonly string[] {
  if (remedy === undefined) return [`## ${title}`, errors.map(itemOf).join("\n")];
  const items = errors.map((error) =>
    itemOf({ ...error, meaning: error.meaning.replace(/(?<=\.) [A-Z].*/, "") }),
  );
  return [`## ${title}`, remedy, items.join("\n")];
}

function itemOf({ code, className, path, meaning }: ListedError): string {
  return `- **\`${code}\`** ([\`${className}\`](../../${path})). ${markdown(meaning)}`;
}

function markdown(comment: string): string {
  return comment.replace(/\{@link (\w+)\}/g, "`$1`").replaceAll("<", "&lt;");
}
