/** Lets `JSON.stringify` and `console.log` show objects that keep their data behind getters. */

const INSPECT = Symbol.for("nodejs.util.inspect.custom");

type Inspect = (value: unknown, options: object) => string;

/**
 * The two methods stay out of the class's type, because programs write objects of that type as
 * mocks. If `view` returns a `Map`, the JSON is an object.
 */
export function showAs<T extends object>(
  { prototype }: { readonly prototype: T },
  title: string,
  view: (instance: T) => object,
): void {
  function toJSON(this: T, key?: string): object {
    const data = view(this);
    if (!(data instanceof Map)) return data;
    // A serializer with a schema, such as Fastify's, may ask a map for its size, and must not get
    // an entry of that name. Unlike `JSON.stringify`, such a serializer passes no key.
    const entries = Object.fromEntries(data);
    if (key === undefined) delete entries.size;
    return Object.setPrototypeOf(entries, { size: data.size });
  }
  // Test runners call this without the third argument, and format the result themselves.
  function inspect(this: T, depth: number | null, options: object, format?: Inspect): unknown {
    return format ? `${title} ${format(view(this), { ...options, depth })}` : view(this);
  }
  const method = { configurable: true, writable: true };
  Object.defineProperties(prototype, {
    toJSON: { ...method, value: toJSON },
    [INSPECT]: { ...method, value: inspect },
  });
}
