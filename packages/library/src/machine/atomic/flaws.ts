/** Finds the values that the codec can't store, without encoding the state. */

import { atOnce } from "../../steps.ts";
import { isPlain, symbolIn } from "../../values/properties.ts";
import { pathOf, ValueError } from "../../values/value-errors.ts";
import * as format from "../../values/value-format.ts";
import { isEntered, type Sink, ValueWalker } from "../../values/value-walker.ts";
import { STATE } from "../version.ts";
import { isRegularArray, replaceIn } from "./copies.ts";

/** What `searchFlaw` looks at. Both default to all objects. */
export interface Search {
  /** Whether to go into this object. */
  readonly enters?: (object: object) => boolean;
  /** Whether to have the codec look at it. Cycles are found in any case. */
  readonly isSuspect?: (object: object) => boolean;
}

/** An object on the way from the state to the present one. */
interface Open {
  readonly object: object;
  /** The objects in it that are still to be visited, the next one last. */
  readonly rest: object[];
  /** The number of objects that were visited before it. */
  readonly count: number;
}

const CYCLE = `an object that refers to itself ${STATE.refusal}; store an id instead`;
/** A search yields after this many objects, which take a few ms. */
const STEP_OBJECTS = 2000;
/**
 * A search remembers only the objects with this many others below them, as it must not need much
 * heap. It visits a smaller one at each of its places.
 */
const REMEMBERED_MIN = 32;

/**
 * Whether the codec takes the class and the properties of this object. The caller must still look
 * at its values. The most common objects are judged here, which is faster than asking the codec.
 */
export function isStorable(object: object): boolean {
  const tag = format.tagOf(object);
  if (tag === format.DATE || isRegularArray(object)) return true;
  if (tag !== format.OBJECT) return flawOf(object) === undefined;
  for (const name of Object.getOwnPropertyNames(object)) {
    if (!isPlain(Object.getOwnPropertyDescriptor(object, name))) return false;
  }
  return symbolIn(object) === undefined;
}

/** What the codec says of this object, without going into the objects in it. */
export function flawOf(object: object, root: string = STATE.root): ValueError | undefined {
  let entered = 0;
  const ignore = (): void => {};
  const sink: Sink = {
    ...{ isFull: false, size: 0, leaf: ignore, name: ignore, head: ignore, leave: ignore },
    enter: () => entered++ === 0,
  };
  try {
    new ValueWalker(object, { ...STATE, root }, sink).walk();
    return undefined;
  } catch (error) {
    if (error instanceof ValueError) return error;
    throw error;
  }
}

/** Like `searchFlaw`, in one step. */
export function findFlaw(state: object, search: Search): ValueError | undefined {
  return atOnce(searchFlaw(state, search));
}

/**
 * Returns the error for the first flaw in `state`, with its path. It lists each object in one step,
 * so the state may change while it yields. It doesn't recurse, as a state may have any depth.
 */
export function* searchFlaw(
  state: object,
  { enters = () => true, isSuspect = () => true }: Search = {},
): Generator<void, ValueError | undefined> {
  const way: Open[] = [];
  const isOpen = new Set<object>();
  const isDone = new Set<object>();
  const pathTo = (last: object): string => pathOf(STATE.root, [...isOpen, last]);
  let count = 0;
  for (let object: object | undefined = state; object; object = next(way, isOpen, isDone, count)) {
    if (isDone.has(object) || !enters(object)) continue;
    if (isOpen.has(object)) return new ValueError(pathTo(object), CYCLE);
    if (isSuspect(object) && flawOf(object)) return flawOf(object, pathTo(object));
    const rest = objectsIn(object).reverse();
    if (rest.length > 0) {
      way.push({ object, rest, count });
      isOpen.add(object);
    }
    if (++count % STEP_OBJECTS === 0) yield;
  }
  return undefined;
}

/** The next object to visit. It closes those on the way that have no more. */
function next(
  way: Open[],
  isOpen: Set<object>,
  isDone: Set<object>,
  count: number,
): object | undefined {
  for (let open = way.at(-1); open !== undefined; open = way.at(-1)) {
    if (open.rest.length > 0) return open.rest.pop();
    way.pop();
    isOpen.delete(open.object);
    if (count - open.count > REMEMBERED_MIN) isDone.add(open.object);
  }
  return undefined;
}

function objectsIn(holder: object): object[] {
  const objects: object[] = [];
  try {
    replaceIn(holder, (inner) => {
      if (isEntered(inner)) objects.push(inner);
      return inner;
    });
  } catch {
    // An object that can't be read is a flaw itself, which `flawOf` reports.
  }
  return objects;
}
