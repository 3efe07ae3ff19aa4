/** The names of simulated files: those that readers see, and those that survive a power loss. */

import { Inode, type Keep } from "./inode.ts";

/** A change of the directory that is not durable yet. A power loss keeps any subset of them. */
type Change =
  | { readonly kind: "link"; readonly name: string; readonly inode: Inode }
  | { readonly kind: "rename"; readonly from: string; readonly to: string; readonly inode: Inode }
  | { readonly kind: "unlink"; readonly name: string };

export class DirectoryState {
  /** Counts the power losses that may have dropped a write, from 1. */
  boot = 1;
  #visible: Map<string, Inode> = new Map();
  #durable: Map<string, Inode> = new Map();
  #pending: readonly Change[] = [];
  #filesMade = 0;
  /** Names removed by `lose` since the last sync. */
  readonly #lost: string[] = [];

  names(): readonly string[] {
    return [...this.#visible.keys()].sort();
  }

  find(name: string): Inode | undefined {
    return this.#visible.get(name);
  }

  /** The names that readers see. */
  visibleNames(): ReadonlyMap<string, Inode> {
    return this.#visible;
  }

  /** The names that certainly survive a power loss. */
  durableNames(): ReadonlyMap<string, Inode> {
    return this.#durable;
  }

  usedBytes(): number {
    let sum = 0;
    for (const inode of this.#visible.values()) sum += inode.size;
    return sum;
  }

  create(name: string): Inode {
    const existing = this.#visible.get(name);
    if (existing !== undefined) {
      existing.truncate(0);
      return existing;
    }
    this.#filesMade += 1;
    const inode = new Inode(this.#filesMade);
    this.#change({ kind: "link", name, inode });
    return inode;
  }

  rename(from: string, to: string): void {
    const inode = this.#visible.get(from);
    if (inode !== undefined && from !== to) this.#change({ kind: "rename", from, to, inode });
  }

  remove(name: string): void {
    if (this.#visible.has(name)) this.#change({ kind: "unlink", name });
  }

  /** Removes files durably, as if the device had lost them. Returns their names. */
  lose(isLost: (name: string) => boolean): readonly string[] {
    const lost = this.names().filter(isLost);
    for (const names of [this.#visible, this.#durable]) {
      for (const name of [...names.keys()]) {
        if (!isLost(name)) continue;
        names.delete(name);
        this.#lost.push(name);
      }
    }
    this.#pending = this.#pending.filter((change) => {
      return !isLost(change.kind === "rename" ? change.to : change.name);
    });
    return lost;
  }

  /** The changes that a sync started now makes durable. */
  beginSync(): readonly Change[] {
    return this.#pending;
  }

  /** Returns the names that may refer to another file after a power loss from now on. */
  endSync(point: readonly Change[]): readonly string[] {
    const durable = new Set(point);
    const names = this.#lost.splice(0);
    for (const change of this.#pending) {
      if (!durable.has(change)) continue;
      apply(this.#durable, change);
      if (change.kind === "rename") names.push(change.from, change.to);
      else names.push(change.name);
    }
    this.#pending = this.#pending.filter((change) => !durable.has(change));
    return names;
  }

  afterPowerLoss(keep: Keep, random: () => number, file: (inode: Inode) => Inode): DirectoryState {
    const names = new Map(this.#durable);
    for (const change of this.#pending) {
      if (keep === "all" || (keep === "some" && random() < 0.5)) apply(names, change);
    }
    const after = new DirectoryState();
    after.boot = keep === "all" ? this.boot : this.boot + 1;
    after.#filesMade = this.#filesMade;
    after.#visible = mapInodes(names, memoized(file));
    after.#durable = new Map(after.#visible);
    return after;
  }

  afterKill(): DirectoryState {
    const copy = memoized((inode) => inode.afterKill());
    const after = new DirectoryState();
    after.boot = this.boot;
    after.#filesMade = this.#filesMade;
    after.#visible = mapInodes(this.#visible, copy);
    after.#durable = mapInodes(this.#durable, copy);
    after.#pending = this.#pending.map((change) =>
      change.kind === "unlink" ? change : { ...change, inode: copy(change.inode) },
    );
    return after;
  }

  #change(change: Change): void {
    apply(this.#visible, change);
    this.#pending = [...this.#pending, change];
  }
}

function apply(names: Map<string, Inode>, change: Change): void {
  if (change.kind === "link") names.set(change.name, change.inode);
  else if (change.kind === "unlink") names.delete(change.name);
  else {
    if (names.get(change.from) === change.inode) names.delete(change.from);
    names.set(change.to, change.inode);
  }
}

/** An inode with several names is copied only once. */
function memoized(copy: (inode: Inode) => Inode): (inode: Inode) => Inode {
  const copies = new Map<Inode, Inode>();
  return (inode) => {
    const made = copies.get(inode) ?? copy(inode);
    copies.set(inode, made);
    return made;
  };
}

function mapInodes(names: Map<string, Inode>, copy: (inode: Inode) => Inode): Map<string, Inode> {
  return new Map([...names].map(([name, inode]) => [name, copy(inode)]));
}
