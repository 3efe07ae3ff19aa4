/** Generates the error reference from the source: the codes and reasons, with their meanings. */

import type { Document } from "./documents.ts";
import { errorsPage, type ListedError } from "./errors-page.ts";
import { plainComment } from "./paper-map/citations.ts";
import { isCode, isTest, lineAt, type Project, type ProjectFile, packageOf } from "./project.ts";
import { isNode, nameOf, type SyntaxNode, stringOf, syntaxOf, walk } from "./syntax.ts";

interface ErrorCode extends ListedError {
  readonly line: number;
}

/**
 * Faults are codes without a test or a comment, codes that aren't literals, and reasons of
 * `NotDone` that its comment doesn't list.
 */
export function errorsDoc(project: Project, codesMin: number): Document {
  const faults: string[] = [];
  const sources = project.filter((file) => isPublicSource(file, project));
  const codes = sources
    .flatMap((file) => codesIn(file, faults))
    .sort((a, b) => (`${a.code} ${a.path}` < `${b.code} ${b.path}` ? -1 : 1));
  const tests = project.filter(isErrorTest);
  for (const error of codes) {
    const { code, className, path, line, meaning } = error;
    const where = `${path}:${line} ${className}`;
    if (meaning === "") faults.push(`${where} has no comment that says what the caller can do`);
    if (!isTested(error, codes, tests)) faults.push(`${where}: no test names the code ${code}`);
  }
  if (codes.length < codesMin) {
    faults.push(`found ${codes.length} error codes, expected at least ${codesMin}`);
  }
  const listed = codes.find(({ className }) => className === "NotDone")?.reasons.join() ?? "";
  for (const reason of thrownReasons(sources)) {
    if (!listed.includes(`\`${reason}\``)) faults.push(`NotDone doesn't list the reason ${reason}`);
  }
  return { path: "docs/reference/errors.md", text: errorsPage(codes), faults };
}

/** The reasons that are passed to `NotDone` and its subclass, as literals or as constants. */
function thrownReasons(sources: readonly ProjectFile[]): ReadonlySet<string> {
  const all = sources.map(({ text }) => text).join("\n");
  const calls = all.matchAll(/new (?:NotDone|CallEnded)\(\s*(?:"([\w-]+)"|([A-Z_]+),)/g);
  const constant = (name = ""): string =>
    new RegExp(`\\bconst ${name} = "([\\w-]+)";`).exec(all)?.[1] ?? name;
  return new Set(Array.from(calls, ([, literal, name]) => literal ?? constant(name)));
}

/** True for sources of packages that users import: those with a main entry. */
function isPublicSource(file: ProjectFile, project: Project): boolean {
  const folder = packageOf(file);
  if (folder === undefined || !isCode(file)) return false;
  if (!file.path.startsWith(`packages/${folder}/src/`)) return false;
  const manifest = project.find(({ path }) => path === `packages/${folder}/package.json`);
  return manifest === undefined || /"\.":/.test(manifest.text);
}

/** Tests and conformance suites. The tests of the tools contain made-up errors. */
function isErrorTest(file: ProjectFile): boolean {
  if (!isCode(file) || packageOf(file) === undefined) return false;
  return isTest(file) || /^tests\/testkit\/src\/.*-suite/.test(file.path);
}

function codesIn(file: ProjectFile, faults: string[]): readonly ErrorCode[] {
  // Few files declare an error, and parsing all the others would take seconds.
  if (!/extends\s+(\w*Error|Refused)\b/.test(file.text)) return [];
  const found: ErrorCode[] = [];
  walk(syntaxOf(file).program, (node, parents) => {
    const isError = /Error$|^Refused$/.test(nameOf(node["superClass"]) ?? "");
    if (node.type !== "ClassDeclaration" || !isError) return;
    const className = nameOf(node["id"]) ?? "a class without a name";
    const line = lineAt(file.text, node.start);
    const member = memberOf(node, "code");
    if (member === undefined) return;
    const codes = literalsOf(member, file);
    if (codes.length === 0) {
      faults.push(
        `${file.path}:${line} ${className}: code must be a literal or a union of literals`,
      );
    }
    const comment = commentBefore(file, parents.at(-1)?.start ?? node.start, node.start);
    const reasons = reasonsOf(memberOf(node, "reason"), file);
    for (const code of codes) {
      const meaning = meaningOf(code, comment);
      found.push({ code, className, path: file.path, line, meaning, reasons });
    }
  });
  return found;
}

function memberOf(node: SyntaxNode, name: string): SyntaxNode | undefined {
  const body = node["body"];
  const members = isNode(body) && Array.isArray(body["body"]) ? (body["body"] as unknown[]) : [];
  return members.filter(isNode).find((member) => nameOf(member["key"]) === name);
}

/** The codes in `code = "A"`, `code: "A" | "B"` or `code: Alias`, with the alias in this file. */
function literalsOf(member: SyntaxNode, file: ProjectFile): readonly string[] {
  const value = stringOf(member["value"]);
  if (value !== undefined) return [value];
  const annotation = member["typeAnnotation"];
  return isNode(annotation) ? literalsOfType(annotation["typeAnnotation"], file) : [];
}

function literalsOfType(type: unknown, file: ProjectFile): readonly string[] {
  if (!isNode(type)) return [];
  if (type.type === "TSLiteralType") return [stringOf(type["literal"]) ?? ""].filter(Boolean);
  if (type.type === "TSUnionType" && Array.isArray(type["types"])) {
    return type["types"].flatMap((one) => literalsOfType(one, file));
  }
  const alias = nameOf(type["typeName"]);
  const found: string[] = [];
  walk(syntaxOf(file).program, (node) => {
    const isAlias = node.type === "TSTypeAliasDeclaration" && nameOf(node["id"]) === alias;
    if (isAlias && alias !== undefined) found.push(...literalsOfType(node["typeAnnotation"], file));
  });
  return found;
}

function commentBefore(file: ProjectFile, ...starts: readonly number[]): string {
  const comment = syntaxOf(file).comments.findLast(({ end }) =>
    starts.some((start) => end <= start && file.text.slice(end, start).trim() === ""),
  );
  return comment?.value ?? "";
}

/** The comment on the class. If it lists several codes, only the list item for this one. */
function meaningOf(code: string, comment: string): string {
  const [general = "", ...items] = partsOf(comment);
  const item = items.find((text) => text.startsWith(`\`${code}\``));
  return item === undefined ? general : `${general} ${item.replace(/^`.*?`: /, "")}`;
}

/** The items of the list in the comment on a public field, or in the comment on its type. */
function reasonsOf(field: SyntaxNode | undefined, file: ProjectFile): readonly string[] {
  if (field === undefined) return [];
  const own = commentBefore(file, field.start);
  if (own.includes("@internal")) return [];
  const type = /: (\w+);?$/.exec(file.text.slice(field.start, field.end))?.[1];
  const ofType = commentBefore(file, file.text.indexOf(`export type ${type} =`));
  return partsOf(own || ofType).slice(1);
}

/** The text before the list of a comment, and then its items. Examples are left out. */
function partsOf(comment: string): readonly string[] {
  const [description = ""] = comment.split("@example");
  return description.split(/\n\s*\*\s*- /).map(plainComment);
}

/** Whether a test contains the code, or the class if that has no other code. */
function isTested(
  { code, className }: ErrorCode,
  codes: readonly ErrorCode[],
  tests: readonly ProjectFile[],
): boolean {
  const isOnlyCode = codes.filter((other) => other.className === className).length === 1;
  const patterns = [
    /^[A-Z]/.test(code) ? new RegExp(`\\b${code}\\b`) : new RegExp(`"${code}"`),
    ...(isOnlyCode ? [new RegExp(`(?<!import [^;]*)\\b${className}\\b`)] : []),
  ];
  return patterns.some((pattern) => tests.some(({ text }) => pattern.test(text)));
}
