/** Generates the error reference: each error code with its class and its meaning. */

import type { Document } from "./documents.ts";
import { plainComment } from "./paper-map/citations.ts";
import { isCode, isTest, lineAt, type Project, type ProjectFile, packageOf } from "./project.ts";
import { isNode, nameOf, type SyntaxNode, stringOf, syntaxOf, walk } from "./syntax.ts";

interface ErrorCode {
  readonly code: string;
  readonly className: string;
  readonly file: ProjectFile;
  readonly line: number;
  /** From the comment on the class: what happened, and what the caller can do. */
  readonly meaning: string;
}

/** Faults are codes without a test or a comment, and codes that aren't literals. */
export function errorsDoc(project: Project, codesMin: number): Document {
  const faults: string[] = [];
  const codes = project
    .filter((file) => isPublicSource(file, project))
    .flatMap((file) => codesIn(file, faults))
    .sort((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
  const tests = project.filter(isErrorTest);
  const rows = codes.map((error) => {
    const { code, className, file, line, meaning } = error;
    const where = `${file.path}:${line} ${className}`;
    if (meaning === "") faults.push(`${where} has no comment that says what the caller can do`);
    if (!isTested(error, codes, tests)) faults.push(`${where}: no test names the code ${code}`);
    const source = `[\`${className}\`](../../${file.path})`;
    return `| \`${code}\` | ${source} | ${cell(meaning)} |`;
  });
  if (codes.length < codesMin) {
    faults.push(`found ${codes.length} error codes, expected at least ${codesMin}`);
  }
  return { path: "docs/reference/errors.md", text: render(rows), faults };
}

/** True for sources of packages that users import: those with a main entry, and the member. */
function isPublicSource(file: ProjectFile, project: Project): boolean {
  const folder = packageOf(file);
  if (folder === undefined || !isCode(file)) return false;
  // Release 0.1 has published these parts of campaigns, and a clone still exports their errors.
  if (/^tests\/campaign\/src\/(bugs\/|guard\.ts)/.test(file.path)) return true;
  if (!file.path.startsWith(`packages/${folder}/src/`)) return false;
  const manifest = project.find(({ path }) => path === `packages/${folder}/package.json`);
  return manifest === undefined || folder === "member" || /"\.":/.test(manifest.text);
}

/** Tests and conformance suites. The tests of the tools contain made-up errors. */
function isErrorTest(file: ProjectFile): boolean {
  if (!isCode(file) || packageOf(file) === undefined) return false;
  return isTest(file) || /^tests\/testkit\/src\/.*-suite/.test(file.path);
}

function codesIn(file: ProjectFile, faults: string[]): readonly ErrorCode[] {
  const found: ErrorCode[] = [];
  walk(syntaxOf(file).program, (node, parents) => {
    if (node.type !== "ClassDeclaration" || !/Error$/.test(nameOf(node["superClass"]) ?? ""))
      return;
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
    for (const code of codes) {
      found.push({ code, className, file, line, meaning: meaningOf(code, comment) });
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
  const [description = ""] = comment.split("@example");
  const [general = "", ...items] = description.split(/\n\s*\*\s*- /);
  const item = items.find((text) => text.startsWith(`\`${code}\``));
  const text = item === undefined ? general : `${general} ${item.replace(/^`.*?`:?/, "")}`;
  const plain = plainComment(text);
  return plain.charAt(0).toUpperCase() + plain.slice(1);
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

function render(rows: readonly string[]): string {
  return `${[
    "# Errors",
    "",
    "Every error that Holdfast throws on purpose has a `code`. Check the code, not the message: messages may",
    "change in any release.",
    "",
    "This page is generated by `npm run fix` from the comments on the error classes.",
    "",
    "| code | class | what it means, what to do |",
    "| --- | --- | --- |",
    ...rows,
  ].join("\n")}\n`;
}

function cell(text: string): string {
  return text
    .replace(/\{@link (\w+)\}/g, "`$1`")
    .replaceAll("|", "\\|")
    .replaceAll("<", "&lt;");
}

function sortKey({ code, file }: ErrorCode): string {
  return `${code} ${file.path}`;
}
