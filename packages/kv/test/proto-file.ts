/** Reads `testdata/etcd.proto` for `@bufbuild/protobuf`, which otherwise needs protoc for that. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { create, createFileRegistry, type FileRegistry } from "@bufbuild/protobuf";
import {
  FileDescriptorProtoSchema,
  FieldDescriptorProto_Label as Label,
  FieldDescriptorProto_Type as Type,
} from "@bufbuild/protobuf/wkt";

const SCALARS: Readonly<Record<string, Type>> = {
  bool: Type.BOOL,
  bytes: Type.BYTES,
  int64: Type.INT64,
  string: Type.STRING,
  uint32: Type.UINT32,
  uint64: Type.UINT64,
};

const TEXT = readFileSync(new URL("../../testdata/etcd.proto", import.meta.url), "utf8");

/** The messages of the file by their names. */
export const PROTO: FileRegistry = createFileRegistry(
  create(FileDescriptorProtoSchema, {
    name: "etcd.proto",
    syntax: "proto3",
    enumType: (TEXT.match(/^enum .*/gm) ?? []).map(enumOf),
    messageType: [...TEXT.matchAll(/^message (\w+) \{\n(.*?)^\}/gms)].map(
      ([, name = "", body = ""]) => messageOf(name, body),
    ),
  }),
  () => undefined,
);

/** Knows only what the file uses: an enum on one line, and at most one oneof. */
function messageOf(name: string, body: string) {
  const enumType = (body.match(/enum .*/g) ?? []).map(enumOf);
  const oneofDecl = [...body.matchAll(/oneof (\w+)/g)].map((match) => ({ name: match[1] ?? "" }));
  const lines = body.split("\n").filter((line) => !/^ *(enum .*|oneof .*|\}|)$/.test(line));
  const field = lines.map((line) => {
    const [, indent, repeated, type = "", fieldName = "", number] =
      /^( +)(repeated )?(\w+) (\w+) = (\d+);$/.exec(line) ?? assert.fail(`${name}: ${line}`);
    const scope = enumType.some((inner) => inner.name === type) ? `.${name}` : "";
    const kind = TEXT.includes(`enum ${type} `) ? Type.ENUM : Type.MESSAGE;
    return {
      name: fieldName,
      jsonName: fieldName.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase()),
      number: Number(number),
      label: repeated === undefined ? Label.OPTIONAL : Label.REPEATED,
      type: SCALARS[type] ?? kind,
      ...(type in SCALARS ? {} : { typeName: `${scope}.${type}` }),
      ...(indent === "    " ? { oneofIndex: 0 } : {}),
    };
  });
  return { name, field, enumType, oneofDecl };
}

function enumOf(line: string) {
  const values = [...line.matchAll(/(\w+) = (\d+);/g)];
  return {
    name: line.split(" ")[1] ?? "",
    value: values.map(([, name = "", number]) => ({ name, number: Number(number) })),
  };
}
