/** Counts the objects that an object holds, private fields included, in a snapshot of the heap. */

import assert from "node:assert/strict";
import { getHeapSnapshot } from "node:v8";

interface Meta {
  readonly node_fields: readonly string[];
  readonly node_types: readonly [readonly string[]];
  readonly edge_fields: readonly string[];
  readonly edge_types: readonly [readonly string[]];
}

interface HeapSnapshot {
  readonly snapshot: { readonly meta: Meta };
  readonly nodes: readonly number[];
  readonly edges: readonly number[];
  readonly strings: readonly string[];
}

/** Edges that lead to parts of an object. A closure would lead to everything around it. */
const OWNING = ["property", "element", "internal"];
const COUNTED = ["object", "array", "native"];

/** Marks the object whose parts are counted. */
export class HeapRoot {
  readonly object: object;

  constructor(object: object) {
    this.object = object;
  }
}

/**
 * The number of objects in the parts of each {@link HeapRoot}, by class. `parts` are the classes to
 * report. An object inside a nested part counts only for that part. Instances of `borders` and what
 * only they hold are not counted.
 */
export async function heldByPart(
  parts: readonly string[],
  borders: readonly string[],
): Promise<readonly ReadonlyMap<string, number>[]> {
  const heap = new Heap(await take());
  return heap.instances(HeapRoot.name).map((root) => {
    const held = new Map<string, number>();
    for (const node of heap.reach(root, borders)) {
      const name = heap.nameOf(node);
      if (!parts.includes(name)) continue;
      const count = heap.reach(node, [...parts, ...borders]).size;
      held.set(name, (held.get(name) ?? 0) + count);
    }
    return held;
  });
}

async function take(): Promise<HeapSnapshot> {
  const parts: Buffer[] = [];
  for await (const part of getHeapSnapshot()) parts.push(part as Buffer);
  return JSON.parse(Buffer.concat(parts).toString()) as HeapSnapshot;
}

class Heap {
  readonly #heap: HeapSnapshot;
  readonly #nodeFields: number;
  readonly #edgeFields: number;
  /** The position of each node's first edge. */
  readonly #firstEdge = new Map<number, number>();
  readonly #counted: ReadonlySet<number>;
  readonly #owning: ReadonlySet<number>;

  constructor(heap: HeapSnapshot) {
    this.#heap = heap;
    const { node_fields, node_types, edge_fields, edge_types } = heap.snapshot.meta;
    assert.deepEqual(node_fields.slice(0, 5), ["type", "name", "id", "self_size", "edge_count"]);
    assert.deepEqual(edge_fields, ["type", "name_or_index", "to_node"]);
    this.#nodeFields = node_fields.length;
    this.#edgeFields = edge_fields.length;
    this.#counted = new Set(COUNTED.map((type) => node_types[0].indexOf(type)));
    this.#owning = new Set(OWNING.map((type) => edge_types[0].indexOf(type)));
    let edge = 0;
    for (let node = 0; node < heap.nodes.length; node += this.#nodeFields) {
      this.#firstEdge.set(node, edge);
      edge += (heap.nodes[node + 4] ?? 0) * this.#edgeFields;
    }
  }

  nameOf(node: number): string {
    return this.#heap.strings[this.#heap.nodes[node + 1] ?? 0] ?? "";
  }

  /** Objects of this class. The class itself has the same name, but is a function. */
  instances(name: string): readonly number[] {
    const object = this.#heap.snapshot.meta.node_types[0].indexOf("object");
    return [...this.#firstEdge.keys()].filter((node) => {
      return this.#heap.nodes[node] === object && this.nameOf(node) === name;
    });
  }

  /** Everything that `from` holds, itself included, up to instances of `borders`. */
  reach(from: number, borders: readonly string[]): ReadonlySet<number> {
    const seen = new Set([from]);
    for (const node of seen) {
      for (const to of this.#heldBy(node)) if (!borders.includes(this.nameOf(to))) seen.add(to);
    }
    return seen;
  }

  *#heldBy(node: number): Iterable<number> {
    const { nodes, edges } = this.#heap;
    const first = this.#firstEdge.get(node) ?? 0;
    const end = first + (nodes[node + 4] ?? 0) * this.#edgeFields;
    for (let edge = first; edge < end; edge += this.#edgeFields) {
      const to = edges[edge + 2] ?? 0;
      if (this.#owning.has(edges[edge] ?? -1) && this.#counted.has(nodes[to] ?? -1)) yield to;
    }
  }
}
