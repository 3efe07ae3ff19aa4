/** Reads the declarations in a pinned API report, as pieces of their text. */

import {
  type Class,
  type ClassElement,
  type Function as FunctionNode,
  parseSync,
  type Span,
  type TSInterfaceDeclaration,
  type TSSignature,
  type TSTypeAliasDeclaration,
  type TSTypeParameterDeclaration,
} from "oxc-parser";

export type Section = "current" | "deprecated" | "unexported";

/** A function, or one overload of a method or a constructor. */
export interface Call {
  readonly kind: "function" | "method" | "constructor";
  readonly name: string;
  readonly typeParameters: readonly string[];
  /** Written as the elements of a tuple type. */
  readonly parameters: string;
  readonly result: string;
}

export interface Field {
  readonly name: string;
  readonly type: string;
}

export interface Declaration {
  readonly kind: "function" | "class" | "type";
  readonly name: string;
  readonly section: Section;
  /** Without `export`. */
  readonly text: string;
  /** Those of a function are in its call. */
  readonly typeParameters: readonly string[];
  readonly calls: readonly Call[];
  readonly fields: readonly Field[];
}

/** A parameter that is destructured, which the element of a tuple can't be. */
const PATTERN = /^\{.*?\}/s;

type TypeNode = Class | TSInterfaceDeclaration | TSTypeAliasDeclaration;
type Signature = Pick<FunctionNode, "params" | "returnType" | "typeParameters">;

/** Leaves out constants, and names that the report only re-exports. */
export function declarationsIn(report: string): readonly Declaration[] {
  const { program, errors } = parseSync("report.d.ts", report);
  if (errors.length > 0) throw new Error(`The report has an error: ${errors[0]?.message}`);
  const deprecatedAt = report.indexOf("\n// Deprecated:") >>> 0;
  return program.body.flatMap((statement): readonly Declaration[] => {
    const isExported = statement.type === "ExportNamedDeclaration";
    const node = isExported ? statement.declaration : statement;
    const place = statement.start < deprecatedAt ? "current" : "deprecated";
    const section = isExported ? place : "unexported";
    switch (node?.type) {
      case "TSDeclareFunction":
        return [{ ...functionIn(report, node), section }];
      case "ClassDeclaration":
      case "TSInterfaceDeclaration":
      case "TSTypeAliasDeclaration":
        return [{ ...typeIn(report, node), section }];
      default:
        return [];
    }
  });
}

function functionIn(report: string, node: FunctionNode): Omit<Declaration, "section"> {
  const name = node.id?.name ?? "";
  const calls = [callIn(report, "function", name, node)];
  return { kind: "function", name, text: cut(report, node), typeParameters: [], calls, fields: [] };
}

function typeIn(report: string, node: TypeNode): Omit<Declaration, "section"> {
  const members = node.type === "TSTypeAliasDeclaration" ? [] : node.body.body;
  const parts = members.flatMap((member) => memberIn(report, member) ?? []);
  return {
    kind: node.type === "ClassDeclaration" ? "class" : "type",
    name: node.id?.name ?? "",
    text: cut(report, node),
    typeParameters: namesOf(node.typeParameters),
    calls: parts.filter((part) => "kind" in part),
    fields: parts.filter((part) => "type" in part),
  };
}

function memberIn(report: string, member: ClassElement | TSSignature): Call | Field | undefined {
  if (!("key" in member) || member.key.type !== "Identifier") return undefined;
  const { name } = member.key;
  if ("kind" in member) {
    const kind = member.kind === "constructor" ? "constructor" : "method";
    const call = callIn(report, kind, name, "value" in member ? member.value : member);
    return member.kind === "get" ? { name, type: call.result } : call;
  }
  // A field with a literal value, such as the code of an error, has no annotation.
  const type = member.typeAnnotation?.typeAnnotation ?? ("value" in member ? member.value : null);
  if (type === null) return undefined;
  return { name, type: `(${cut(report, type)})${member.optional ? " | undefined" : ""}` };
}

function callIn(report: string, kind: Call["kind"], name: string, signature: Signature): Call {
  const { params, returnType, typeParameters } = signature;
  return {
    kind,
    name,
    typeParameters: namesOf(typeParameters),
    parameters: params.map((parameter) => cut(report, parameter).replace(PATTERN, "it")).join(", "),
    result: returnType ? cut(report, returnType.typeAnnotation) : "unknown",
  };
}

function namesOf(list: TSTypeParameterDeclaration | null | undefined): readonly string[] {
  return list?.params.map(({ name }) => name.name) ?? [];
}

function cut(report: string, { start, end }: Span): string {
  return report.slice(start, end);
}
