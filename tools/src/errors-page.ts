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

/** An error belongs to the first section that matches its source file. */
const SECTIONS: readonly (readonly [title: string, paths: RegExp])[] = [
  ["Calls", /^packages\/cluster\/|\/members-error\.ts$/],
  ["Options and addresses", /^packages\/(member|node\/src\/(disk|errors|network\/errors))|config/],
  ["The data directory", /^packages\/replica\/src\/(identity|store)\//],
  ["A running member", /^packages\/(replica\/src\/errors|raft\/)/],
  ["Tests and simulations", /^packages\/(sim|virtual|linearizability|trace)\/|^(tests|learn)\//],
  ["Other errors", /./],
];

export function errorsPage(errors: readonly ListedError[]): string {
  const sections = SECTIONS.flatMap((section) => {
    const own = errors.filter(({ path }) => SECTIONS.find(([, of]) => of.test(path)) === section);
    return own.length === 0 ? [] : [`## ${section[0]}`, own.map(itemOf).join("\n")];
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
    "Every error that Holdfast throws on purpose has a `code`, and some also have a [`reason`](#reasons).\n" +
      "In a program, check these fields and not the message, because messages may change in any release.",
    ...sections,
    ...(reasons.length === 0 ? [] : ["## Reasons", ...reasons]),
  ].join("\n\n")}\n`;
}

function itemOf({ code, className, path, meaning }: ListedError): string {
  return `- **\`${code}\`** ([\`${className}\`](../../${path})). ${markdown(meaning)}`;
}

function markdown(comment: string): string {
  return comment.replace(/\{@link (\w+)\}/g, "`$1`").replaceAll("<", "&lt;");
}
