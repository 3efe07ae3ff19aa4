/**
 * A simple second encoder, written from docs/internals/value-format.md: no chunks, no optimization,
 * no checks.
 */

export function simpleBytes(value: unknown): readonly number[] {
  const objects = new Map<object, number>();
  const names: string[] = [];
  return [0x81, ...bytesOf(value)];

  function bytesOf(one: unknown): number[] {
    if (one === undefined) return [0];
    if (one === null) return [1];
    if (typeof one === "boolean") return [one ? 3 : 2];
    if (typeof one === "number") return ofNumber(one);
    if (typeof one === "bigint") return sized(7, [...new TextEncoder().encode(`${one}`)]);
    if (typeof one === "string") return ofText(one);
    const number = objects.get(one as object);
    if (number !== undefined) return [16, ...count(number)];
    const bytes = ofObject(one as object);
    objects.set(one as object, objects.size);
    return bytes;
  }

  function ofObject(one: object): number[] {
    if (one instanceof Date) return [5, ...double(one.getTime())];
    if (one instanceof Uint8Array) return sized(10, [...one]);
    if (Array.isArray(one)) return [11, ...count(one.length), ...one.flatMap(bytesOf)];
    if (one instanceof Set) return [12, ...count(one.size), ...[...one].flatMap(bytesOf)];
    if (one instanceof Map) return [13, ...count(one.size), ...[...one].flat().flatMap(bytesOf)];
    const tag = Object.getPrototypeOf(one) === null ? 15 : 14;
    const properties = Object.entries(one).flatMap(([name, item]) => [
      ...ofName(name),
      ...bytesOf(item),
    ]);
    return [tag, ...count(Object.keys(one).length), ...properties];
  }

  function ofName(name: string): number[] {
    const number = names.indexOf(name);
    if (number >= 0) return [6, ...count(number)];
    if (names.length < 4096) names.push(name);
    return ofText(name);
  }
}

function ofNumber(value: number): number[] {
  const isCount = Number.isSafeInteger(value) && value >= 0 && !Object.is(value, -0);
  return isCount ? [6, ...count(value)] : [4, ...double(value)];
}

function double(value: number): number[] {
  const view = new DataView(new ArrayBuffer(8));
  view.setFloat64(0, value, true);
  return [...new Uint8Array(view.buffer)];
}

function count(value: number): number[] {
  return value < 128 ? [value] : [128 + (value % 128), ...count(Math.floor(value / 128))];
}

function ofText(text: string): number[] {
  const units = Array.from({ length: text.length }, (_, at) => text.charCodeAt(at));
  if (units.every((unit) => unit < 256)) return sized(8, units);
  return sized(
    9,
    units.flatMap((unit) => [unit % 256, unit >> 8]),
  );
}

function sized(tag: number, bytes: readonly number[]): number[] {
  return [tag, ...count(bytes.length), ...bytes];
}
