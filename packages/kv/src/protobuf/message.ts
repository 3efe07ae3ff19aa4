/** Messages, each described by one table of fields, which is used for reading and for writing. */

import type { Field } from "./field.ts";
import { type FromBase64, type JsonObject, JsonReader, type ToBase64 } from "./json-reader.ts";
import { LENGTH_DELIMITED, ProtoReader } from "./proto-reader.ts";
import { ProtoWriter } from "./proto-writer.ts";
import type { ProtoType } from "./scalar.ts";

/** A field for each property of `T`, in ascending order of their numbers. */
export type Fields<T> = { readonly [K in keyof T]-?: Field<T[K]> };

/** A message whose content `M` has another shape `V` in our objects. */
export interface Converted<M extends object, V> extends ProtoType<V> {
  readonly message: () => Message<M>;
  readonly toValue: (content: M) => V;
  readonly toContent: (value: V) => M;
}

/** A field together with the property that has its value. */
interface Slot<T> {
  readonly name: string;
  readonly camelName: string;
  readonly isChoice: boolean;
  readonly property: keyof T;
  readonly field: Field<T[keyof T]>;
  /** Undefined if the field is repeated. Reading through `read` takes twice as long. */
  readonly type: ProtoType<T[keyof T]> | undefined;
  readonly wire: number;
  read(reader: ProtoReader, target: T, wire: number): void;
  clear(target: T): void;
  readJson(reader: JsonReader, target: T, json: unknown): void;
  toJson(source: T, toBase64: ToBase64): unknown;
}

const output = new ProtoWriter();

export class Message<T extends object> implements ProtoType<T> {
  /** As in a .proto file. */
  readonly name: string;
  readonly wire: typeof LENGTH_DELIMITED = LENGTH_DELIMITED;
  readonly fields: Fields<T>;
  private readonly slots: Slot<T>[] = [];
  private readonly byNumber: Slot<T>[] = [];
  /** In the order in which they are written: the last one first. */
  private readonly reversed: Slot<T>[] = [];
  /** A message without any fields. */
  private readonly blank: T;
  private readonly copy: (blank: T) => T;

  /**
   * V8 copies objects three times as fast in a function that has seen only one shape. So a message
   * that is decoded often brings its `copy` function.
   */
  constructor(name: string, fields: NoInfer<Fields<T>>, copy: (blank: T) => T = copyOf) {
    this.name = name;
    this.fields = fields;
    this.copy = copy;
    const blank: Partial<T> = {};
    for (const property in fields) {
      const field = fields[property];
      blank[property] = field.absent;
      if (field.number === 0) continue;
      const slot = slotOf(property, field);
      this.slots.push(slot);
      this.byNumber[field.number] = slot;
      this.reversed.unshift(slot);
    }
    // `Fields<T>` has each property of T, so now `blank` has too.
    this.blank = blank as T;
  }

  encode(value: T): Uint8Array {
    output.reset();
    this.writeFields(output, value);
    return output.take();
  }

  /** Like `encode`, but it allocates the expected `bytes` at once. */
  encodeLong(value: T, bytes: number): Uint8Array {
    output.reset();
    output.reserve(bytes);
    return this.encode(value);
  }

  /**
   * Undefined if the bytes from offset `from` on are invalid. The byte strings of the message are
   * views of `bytes`, so they keep all of it in memory.
   */
  decode(bytes: Uint8Array, from = 0): T | undefined {
    const reader = new ProtoReader(bytes, from);
    const value = this.readFields(reader);
    return reader.isOk ? value : undefined;
  }

  /**
   * Like `decode`, but also undefined if the bytes have more than checks of the result can see: a
   * field that isn't in the table, or a member of a oneof that another one replaces.
   */
  decodeKnown(bytes: Uint8Array): T | undefined {
    const reader = new ProtoReader(bytes, 0);
    const value = this.readFields(reader);
    return reader.isOk && !reader.hasSkipped ? value : undefined;
  }

  /**
   * Reads what a client sent to the JSON gateway. Names may be in snake case or camel case; unknown
   * fields and `null` are ignored. Throws `MessageFormatError`.
   */
  fromJson(text: string, fromBase64: FromBase64): T {
    const reader = new JsonReader(fromBase64);
    return this.readJson(reader, reader.parse(text));
  }

  /** Returns the object that the JSON gateway would send. */
  toJson(value: T, toBase64: ToBase64): JsonObject {
    const json: Record<string, unknown> = {};
    for (const slot of this.slots) {
      const item = slot.toJson(value, toBase64);
      if (item !== undefined) json[slot.name] = item;
    }
    return json;
  }

  read(reader: ProtoReader): T {
    const end = reader.enter();
    const value = this.readFields(reader);
    reader.leave(end);
    return value;
  }

  write(writer: ProtoWriter, value: T): void {
    const before = writer.length;
    this.writeFields(writer, value);
    writer.varint(writer.length - before, 0);
  }

  /** Writes the message without its length. */
  writeFields(writer: ProtoWriter, value: T): void {
    for (const { property, field } of this.reversed) {
      const item = value[property];
      if (item !== undefined && item !== field.absent) field.write(writer, item);
    }
  }

  readJson(reader: JsonReader, json: unknown): T {
    const value = this.copy(this.blank);
    const fields = reader.object(json);
    const chosen: string[] = [];
    for (const slot of this.slots) {
      const field = fields[slot.camelName] ?? fields[slot.name] ?? undefined;
      if (field === undefined) continue;
      slot.readJson(reader, value, field);
      if (slot.isChoice) chosen.push(slot.name);
    }
    // etcd 3.4 takes any of them, newer versions refuse the request.
    if (chosen.length > 1) reader.fail(`have only one of ${chosen.join(", ")}`);
    return value;
  }

  private readFields(reader: ProtoReader): T {
    const value = this.copy(this.blank);
    let hasChosen = false;
    while (reader.hasMore) {
      const tag = reader.tag();
      const slot = this.byNumber[tag >>> 3];
      if (slot === undefined) {
        reader.skip(tag);
        continue;
      }
      if (slot.isChoice && hasChosen) {
        this.clearChoices(value);
        reader.hasSkipped = true;
      }
      hasChosen ||= slot.isChoice;
      const isUsual = slot.type !== undefined && slot.wire === (tag & 7);
      if (isUsual) value[slot.property] = slot.type.read(reader);
      else slot.read(reader, value, tag & 7);
    }
    return value;
  }

  private clearChoices(value: T): void {
    for (const slot of this.reversed) if (slot.isChoice) slot.clear(value);
  }
}

/** `message` is a function because messages can contain each other. */
export function converted<M extends object, V>(
  message: () => Message<M>,
  toValue: (content: M) => V,
  toContent: (value: V) => M,
): Converted<M, V> {
  return {
    wire: LENGTH_DELIMITED,
    message,
    toValue,
    toContent,
    read: (reader) => toValue(message().read(reader)),
    write: (writer, value) => message().write(writer, toContent(value)),
    readJson: (reader, json) => toValue(message().readJson(reader, json)),
    toJson: (value, toBase64) => message().toJson(toContent(value), toBase64),
  };
}

function copyOf<T>(blank: T): T {
  return { ...blank };
}

function slotOf<T, K extends keyof T>(property: K, field: Field<T[K]>): Slot<T> {
  const { absent } = field;
  return {
    name: field.name,
    camelName: field.name.replaceAll(/_./g, (match) => match.slice(1).toUpperCase()),
    isChoice: field.isChoice,
    property,
    field,
    type: Array.isArray(absent) ? undefined : (field.type as ProtoType<T[K]>),
    wire: field.type.wire,
    read(reader, target, wire) {
      target[property] = field.read(reader, target[property], wire);
    },
    clear(target) {
      target[property] = absent;
    },
    readJson(reader, target, json) {
      target[property] = reader.inside(field.name, field, json);
    },
    toJson(source, toBase64) {
      const value = source[property];
      return value === undefined ? undefined : field.toJson(value, toBase64);
    },
  };
}
