/** Turns API reports into statements that compile as long as all their names exist. */

const DECLARATION = /^export (?:abstract )?(class|interface|type|function|const) (\w+)(.*)$/;
const MEMBER =
  /^ {4}(?!constructor|private|protected)(static )?(?:abstract )?(?:readonly |get |set )?(\w+)[?(<:; ]/;
/** Members that a release marked `@internal`, and that are gone. */
export const INTERNAL: readonly string[] = [
  "ClusterMembers.adoptFrom",
  "ClusterMembers.checkedBy",
  "HoldfastNode.guard",
  "HoldfastNode.speakFor",
];

/**
 * Returns a line for each name: the entry that exports it, a space, and a statement that uses it.
 * The compiler decides, so a member may move to a base type, and a name may become an alias.
 */
export function usesOf(report: string): readonly string[] {
  const [, entry = ""] = /^\/\/ The public API of (\S+)\. /.exec(report) ?? [];
  const statements = report.split("\n\n").flatMap((text) => statementsFor(text, entry));
  return statements.map((statement) => `${entry} ${statement}`);
}

/** Joins the lines of {@link usesOf} into one program for each entry. */
export function programsOf(uses: readonly string[]): readonly string[] {
  const programs = new Map<string, string>();
  for (const use of uses) {
    const [entry = ""] = use.split(" ", 1);
    const before = programs.get(entry) ?? `import * as api from "${entry}";\n`;
    programs.set(entry, `${before}${use.slice(entry.length + 1)}\n`);
  }
  return [...programs.values()];
}

/** `declaration` is one paragraph of a report. */
function statementsFor(declaration: string, entry: string): readonly string[] {
  const [head = "", ...body] = declaration.split("\n");
  const [, alias] = /^export \{ (?:\w+ as )?(\w+) \}/.exec(head) ?? [];
  if (alias !== undefined) return [`import type { ${alias} } from "${entry}";`];
  const [, kind, name = "", rest = ""] = DECLARATION.exec(head) ?? [];
  if (kind === undefined) return [];
  if (kind === "function" || kind === "const") return [`api.${name};`];
  const type = `api.${name}${typeArgumentsFor(rest)}`;
  const picked = / extends Pick<.*/.exec(rest)?.[0].match(/"\w+"/g) ?? [];
  const members = (kind === "type" ? [] : body).flatMap((line) => {
    const [, isStatic, member] = MEMBER.exec(line) ?? [];
    if (member === undefined || INTERNAL.includes(`${name}.${member}`)) return [];
    return `"${member}" satisfies keyof ${isStatic ? `typeof api.${name}` : type};`;
  });
  const keys = picked.map((key) => `${key} satisfies keyof ${type};`);
  return [`{ let value: ${type}; }`, ...keys, ...members];
}

/** One `any` for each type parameter at the start of the text. */
function typeArgumentsFor(text: string): string {
  if (!text.startsWith("<")) return "";
  let depth = 0;
  let list = "<any";
  for (const letter of text.replaceAll("=>", "")) {
    if ("<([{".includes(letter)) depth++;
    if (">)]}".includes(letter) && --depth === 0) break;
    if (letter === "," && depth === 1) list += ", any";
  }
  return `${list}>`;
}
