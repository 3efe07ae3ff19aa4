/** Reads the JSON form of messages, as clients of etcd's JSON gateway write it. */

/** The JSON form of the values of a type or field. */
export interface JsonType<V> {
  readJson(reader: JsonReader, json: unknown): V;
  /** Returns undefined for a field that is left out. */
  toJson(value: V, toBase64: ToBase64): unknown;
}

export type ToBase64 = (bytes: Uint8Array) => string;

export type JsonObject = Readonly<Record<string, unknown>>;

/** Returns undefined if `text` isn't base64. */
export type FromBase64 = (text: string) => Uint8Array | undefined;

/**
 * Maximum number of fields, lists or objects in a text. A transaction of 128 operations has about
 * 1000. Reading millions of them would take seconds.
 */
const FIELDS_MAX = 10_000;

/**
 * Maximum number of names and indexes that lead to a value. A transaction inside another one adds
 * three, but only two levels to the protobuf form. So that form isn't too deep either.
 */
const DEPTH_MAX = 100;

/**
 * A number that JSON.parse would round, after the quote that ends the name of its field. The quotes
 * around and inside texts don't follow a letter, so what is in them doesn't match.
 */
const LONG_NUMBER = /"(?<=\w")(\s*:\s*)(-?\d{16,})(?=\s*[,}])/g;

/** Without the limit, a long text would take seconds to convert. */
const INTEGER = /^[ \t\r\n]*-?\d{1,20}[ \t\r\n]*$/;

/**
 * The text is not a message in the JSON form. The error message names the invalid field, for the
 * client that sent it.
 */
export class MessageFormatError extends Error {
  readonly code = "MESSAGE_FORMAT";

  constructor(message: string) {
    super(message);
    this.name = "MessageFormatError";
  }
}

/** All methods throw `MessageFormatError` if the value is invalid. */
export class JsonReader {
  readonly fromBase64: FromBase64;
  /** The names and indexes that lead to the current value. */
  private readonly path: (string | number)[] = [];

  constructor(fromBase64: FromBase64) {
    this.fromBase64 = fromBase64;
  }

  /** A blank text, and `null`, are an empty message. */
  parse(text: string): unknown {
    if (text.length > FIELDS_MAX && [",", "[", "{"].some((mark) => exceedsLimit(text, mark)))
      this.fail("have fewer fields");
    try {
      return JSON.parse(text.replace(LONG_NUMBER, '"$1"$2"').trim() || "{}") ?? {};
    } catch {
      return this.fail("be valid JSON");
    }
  }

  /** Reads `json`, which the current value has in the field or at the index `step`. */
  inside<V>(step: string | number, type: JsonType<V>, json: unknown): V {
    this.path.push(step);
    if (this.path.length > DEPTH_MAX) this.fail("be less deep");
    const value = type.readJson(this, json);
    this.path.pop();
    return value;
  }

  object(json: unknown): JsonObject {
    return isObject(json) ? json : this.fail("be an object");
  }

  /** An integer that `wrap` leaves as it is, written as a string or as a number. */
  integer(json: unknown, wrap: (bits: number, value: bigint) => bigint): bigint {
    // A larger number was written with a fraction or an exponent, and may have been rounded.
    const text = Number.isSafeInteger(json) ? String(json) : json;
    if (typeof text === "string" && INTEGER.test(text)) {
      const value = BigInt(text);
      if (wrap(64, value) === value) return value;
    }
    return this.fail("be a whole number of 64 bits");
  }

  /** `duty` is what the current value must do: "be true or false". */
  fail(duty: string): never {
    const steps = this.path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`));
    const subject = steps.length === 0 ? "The message" : `Field ${steps.join("").slice(1)}`;
    throw new MessageFormatError(`${subject} must ${duty}`);
  }
}

function isObject(json: unknown): json is JsonObject {
  return typeof json === "object" && json !== null && !Array.isArray(json);
}

function exceedsLimit(text: string, mark: string): boolean {
  let at = text.indexOf(mark);
  for (let found = 1; at >= 0 && found <= FIELDS_MAX; found++) at = text.indexOf(mark, at + 1);
  return at >= 0;
}
