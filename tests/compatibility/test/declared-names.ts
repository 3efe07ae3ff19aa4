/** Turns an API report into a program that compiles as long as all its names exist. */

const DECLARATION = /^export (?:abstract )?(class|interface|type|function|const) (\w+)(.*)$/;
const MEMBER =
  /^ {4}(?!constructor|private|protected)(static )?(?:abstract )?(?:readonly |get |set )?(\w+)[?(<:; ]/;
/** Members that a release marked `@internal`, and that are gone. */
const INTERNAL: readonly string[] = [
  "ClusterMembers.adoptFrom",
  "ClusterMembers.checkedBy",
  "HoldfastNode.guard",
  "HoldfastNode.speakFor",
];

/** The compiler decides, so a member may move to a base type, and a name may become an alias. */
export function programThatUses(report: string): string {
  const [, entry] = /^\/\/ The public API of (\S+)\. /.exec(report) ?? [];
  const lines = [`import * as api from "${entry}";`];
  let owner: { readonly name: string; readonly type: string } | undefined;
  for (const line of report.split("\n")) {
    const [, alias] = /^export \{ (?:\w+ as )?(\w+) \}/.exec(line) ?? [];
    if (alias !== undefined) lines.push(`import type { ${alias} } from "${entry}";`);
    const [, kind, name = "", rest = ""] = DECLARATION.exec(line) ?? [];
    if (kind === "function" || kind === "const") lines.push(`api.${name};`);
    if (kind === "class" || kind === "interface" || kind === "type") {
      const type = `api.${name}${typeArgumentsFor(rest)}`;
      lines.push(`{ let value: ${type}; }`);
      owner = kind === "type" ? undefined : { name, type };
      const picked = / extends Pick<.*/.exec(rest)?.[0].match(/"\w+"/g) ?? [];
      lines.push(...picked.map((key) => `${key} satisfies keyof ${type};`));
    }
    if (line === "") owner = undefined;
    const [, isStatic, member] = MEMBER.exec(line) ?? [];
    if (owner === undefined || member === undefined) continue;
    if (INTERNAL.includes(`${owner.name}.${member}`)) continue;
    lines.push(
      `"${member}" satisfies keyof ${isStatic ? `typeof api.${owner.name}` : owner.type};`,
    );
  }
  return lines.join("\n");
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
