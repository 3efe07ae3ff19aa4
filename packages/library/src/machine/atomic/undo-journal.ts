/** Notes how to take back each change that a command makes (application-24). */

import type { ValueError } from "../../values/value-errors.ts";
import { BUILT_INS } from "../../values/value-format.ts";
import { isEntered } from "../../values/value-walker.ts";
import { standInFor } from "./collections.ts";
import { isRecord } from "./copies.ts";
import { type Heap, Journal, type Opaque } from "./journal.ts";
import type { Keyed, KeyOrders } from "./key-orders.ts";
import { NewObjects } from "./new-objects.ts";
import { realOf } from "./running.ts";
import { StoredValues } from "./stored-values.ts";

/** What the journal needs of the state that the command gets. */
export interface Journaled {
  readonly orders: KeyOrders;
  /** Gets the search for a flaw that a command has left in the state, before format 8. */
  noteFlaw(search: (state: object) => ValueError | undefined): void;
}

/** This many items of an array take as much heap as an entry of the journal. */
const ITEMS_PER_ENTRY = 25;

export class UndoJournal extends Journal {
  /** See `Reads`. */
  readonly parents: (object | undefined)[] = [];
  /** The command has met a frozen record, and was stopped. It must run again after a thaw. */
  hasMetFrozen = false;
  /** False if a thaw hasn't helped. */
  mayStop = true;
  readonly #state: Journaled;
  readonly #isStrict: boolean;
  readonly #steps: (() => void)[] = [];
  #stored: StoredValues | undefined;
  /** The items that the journal has handed out or put back, without an entry for each. */
  #items = 0;

  /** With `isStrict`, the state gets copies, and `run` throws if it can't be stored any more. */
  constructor(state: Journaled, isStrict: boolean, heap: Heap | undefined) {
    super(heap);
    this.#state = state;
    this.#isStrict = isStrict;
  }

  /** How much work the journal has had, in objects and items. */
  get size(): number {
    return this.entries + this.#items;
  }

  /** Call it once after `run`, however that has ended. Undoes the command unless it is done. */
  end(isDone: boolean): void {
    if (!isDone) for (let step = this.#steps.pop(); step; step = this.#steps.pop()) step();
    this.#items += this.#state.orders.end(isDone);
    if (this.#isStrict || this.isAbandoned) this.resetCollections();
    // Later commands can change a frozen map through its stand-in. But a command that has failed
    // because it has frozen one must fail again, as it would on a member that has restarted.
    this.needsThaw &&= !isDone;
  }

  /** The program has got a record of the state only as a proxy, so a real one is its constant. */
  override isOld(object: object): boolean {
    return this.#isStrict ? this.faces.get(object) === object : this.faces.has(object);
  }

  storing(given: unknown, holder: object, key: unknown): void {
    this.count();
    const real = realOf(given);
    if (!isEntered(real)) {
      if (!BUILT_INS.includes(real)) this.suspect(holder);
    } else if (real !== given || this.isOld(real)) this.#values.link(holder, real);
    else this.#values.places.add(real, holder, key);
  }

  suspect(real: object): void {
    this.#values.suspect(real);
  }

  freezing(): void {
    // A proxy stays frozen only for the call.
  }

  changing(undo: () => void, kept = 0): void {
    this.count(1 + kept / ITEMS_PER_ENTRY);
    this.#steps.push(undo);
  }

  adding(container: object, key: unknown): void {
    this.#stored?.places.adding(container, key);
    const undo = this.#state.orders.adding(container, key);
    if (undo !== undefined) this.#steps.push(undo);
  }

  deleting<C extends object>(container: C, kind: Keyed<C>): void {
    this.#state.orders.deleting(container, kind);
  }

  reading(_size: number, count: number): void {
    this.#items += count;
  }

  wholly<T>(run: () => T): T {
    return run();
  }

  /** The changes of a new object need no journal, because it is removed as a whole. */
  protected override firstFace(real: object, holder: object | undefined): object {
    if (this.#stored?.places.values.has(real)) return real;
    // A scan that isn't checked in full gets the records themselves, and may freeze them.
    if (this.#isStrict && this.mayStop && !Object.isExtensible(real) && isRecord(real)) {
      this.hasMetFrozen = true;
      this.abandon();
    }
    const face = super.firstFace(real, holder);
    this.parents.push(holder);
    return face;
  }

  protected override alteredFace(real: object, isMap: boolean): object | undefined {
    return this.#isStrict ? standInFor(real, isMap) : undefined;
  }

  protected override settle(state: object): NewObjects | undefined {
    for (const collection of this.altered()) this.suspect(collection);
    const stored = this.#stored;
    if (stored === undefined) return undefined;
    const objects = new NewObjects(this);
    stored.settle(objects, this.#isStrict, this);
    const search = stored.flawSearch(this, objects);
    if (search && !this.#isStrict) this.#state.noteFlaw(search);
    const flaw = this.#isStrict && search?.(state);
    if (flaw) throw flaw;
    return objects;
  }

  protected keep(value: Opaque): void {
    if (ArrayBuffer.isView(value)) {
      const copy = new Uint8Array(value);
      this.#steps.push(() => value.set(copy));
    } else {
      const time = value.getTime();
      this.#steps.push(() => value.setTime(time));
    }
  }

  get #values(): StoredValues {
    this.#stored ??= new StoredValues();
    return this.#stored;
  }
}
