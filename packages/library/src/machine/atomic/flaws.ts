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

const CYCLE = `an object that refers to itself ${STATE.refusal}; store an id instead`;
/** A search yields after this many objects, which take a few ms. */
const STEP_OBJECTS = 2000;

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
  /** The objects from the state down to the present one, and for each the ones still to visit. */
  const way: object[] = [];
  const rests = [[state]];
  const isOpen = new Map<object, boolean>();
  for (let rest = rests.at(-1); rest !== undefined; rest = rests.at(-1)) {
    const object = rest.pop();
    if (object === undefined) {
      rests.pop();
      isOpen.set(way.pop() ?? state, false);
      continue;
    }
    if (isOpen.get(object) === false || !enters(object)) continue;
    way.push(object);
    if (isOpen.has(object)) return new ValueError(pathOf(STATE.root, way), CYCLE);
    if (isSuspect(object) && flawOf(object)) return flawOf(object, pathOf(STATE.root, way));
    rests.push(objectsIn(object).reverse());
    if (isOpen.set(object, true).size % STEP_OBJECTS === 0) yield;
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
