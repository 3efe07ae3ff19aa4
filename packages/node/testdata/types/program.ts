/**
 * A program that is compiled under the settings of several generators. A line that must not compile
 * ends with a comment: "error:" or "strict error:", and a part of the message.
 */

import {
  type At,
  type Cluster,
  type ClusterEvent,
  type Condition,
  connect,
  fromEnv,
  type Machine,
  machine,
  type NodeEvent,
  NotDone,
  nextVersion,
  open,
  Refused,
  simulated,
} from "holdfast";
import { simulate, testCluster } from "holdfast/sim";

type Same<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
/** Unlike an assignment, this fails for `any`. */
declare function typeOf<A>(value: A): { is<B>(...wrong: Same<A, B> extends true ? [] : [A]): void };
declare function schema<In, Out>(): {
  "~standard": { validate(value: unknown): { value: Out }; types?: { input: In; output: Out } };
};

export class InviteDto {
  name!: string;
  note?: string;
}

export const guests = machine({
  state: () => new Set<string>(),
  commands: {
    invite: (names, name: string) => names.add(name).size,
    register(names, dto: InviteDto, at) {
      if (names.has(dto.name)) throw new Refused("Invited already");
      at.schedule(dto.name, { afterMs: 1, command: "clear" });
      at.schedule(dto.name, { afterMs: 1, command: "claer" }); // error: "claer"
      return at.index;
    },
    clear: (names) => names.clear(),
    stamp: (_names, _input, at) => at.date,
    typed: (names: Set<string>, _name: string, at: At) => names.size + at.index,
    nothing: () => null,
    missing: () => undefined,
    empty: () => [],
    refuse() {
      throw new Refused("Never");
    },
  },
  queries: { has: (names, name: string) => names.has(name), all: (names) => names },
});

export const checked = machine({
  state: () => ({ total: 0 }),
  inputs: { add: schema<string, number>(), above: schema<string, number>() },
  commands: {
    add(state, amount, at) {
      typeOf([state.total, amount, at.index]).is<number[]>();
      return (state.total += amount);
    },
    reset: (state) => state.total,
  },
  queries: { above: (state, limit) => [state.total, limit], total: (state) => state.total },
});

export const second = nextVersion(checked, {
  upgrade: (old) => ({ ...old, count: 0 }),
  inputs: { take: schema<string, number>() },
  commands: {
    add: (state, amount) => [state.count, amount],
    take: (state, amount, at) => [state.count, amount, at.index],
    count: (state) => state.count,
    reset: null,
  },
  queries: { counted: (state) => state.count },
});
export const third = nextVersion(second, {
  commands: { twice: (state, n: number) => [state.count, n] },
});
export const moreGuests = nextVersion(guests, { queries: { size: (names) => names.size } });

export const loose = machine({
  state: () => ({
    byId: new Map<string, any>(),
    fields: {} as Record<string, any>,
    last: null as any,
    list: [] as any[],
  }),
  commands: {
    get: (state, id: string) => state.byId.get(id),
    set: (state, value: any) => (state.last = value),
    pop: (state) => state.list.pop(),
    parse: (_state, text: string) => JSON.parse(text),
    size: (state) => state.byId.size,
  },
  queries: { field: (state, name: string) => state.fields[name] },
});
export const looser = nextVersion(loose, { commands: { last: (state) => state.last } });
export const wider = nextVersion(loose, { upgrade: (old) => ({ ...old, more: 1 as any }) });
export const narrowed = nextVersion(loose, { upgrade: (old) => ({ ...old, last: { id: 1 } }) });
export const lost = nextVersion(checked, { upgrade: (old): any => old });

export const untyped = machine({
  state: (): any => ({}),
  commands: {
    set: (state, key: string) => (state[key] = true),
    get: (state, key: string) => state[key],
  },
  queries: { all: (state) => state },
});
export const stillUntyped = nextVersion(untyped, { commands: { other: (state) => state.other } });
export const upgraded = nextVersion(untyped, { upgrade: (old) => ({ ...old, more: 1 }) });
export const nowTyped = nextVersion(untyped, { upgrade: (old) => ({ total: Number(old.total) }) });

export const unchecked = nextVersion(checked, { inputs: { add: null } });
export const inline = open({
  dir: "data",
  machine: machine({ state: () => [0], commands: { all: (list) => typeOf(list).is<number[]>() } }),
});
export function generic<T>(first: T, name: string) {
  return machine({
    state() {
      return { value: first, count: 0 };
    },
    commands: {
      set: (state, value: T) => void (state.value = value),
      count: (state) => typeOf(state.count).is<number>(),
    },
    queries: { [name]: (state) => typeOf(state.count).is<number>() },
  });
}
export const annotated = machine({
  state: () => ({ list: [] }),
  commands: { add: (state: { list: string[] }, one: string) => state.list.push(one) },
});
export const declared: Machine<number[], { add(list: number[], n: number): "ok" }, {}> = machine({
  state: () => [0],
  commands: { add: (list, n) => (list.push(n + 1), "ok") },
});
export const careless = machine({
  state: () => [0],
  commands: { add: (list, n) => void list.push(n) },
});
export const add = (one: Cluster<typeof careless>) => one.do.add(1); // strict error: Expected 0

type Shop = { users: Set<string>; euros: number };
export const shop = machine({
  state: (): Shop => ({ users: new Set(), euros: 0 }),
  commands: {
    join: (state: Pick<Shop, "users">, name: string) => state.users.add(name).size,
    sell: (state, _euros: number) => typeOf(state).is<Shop>(),
  },
  queries: { count: (state: Pick<Shop, "users">) => state.users.size, euros: (state) => state.euros },
  snapshot: (state: Pick<Shop, "euros">) => [Uint8Array.of(state.euros)],
});
export const inCents = nextVersion(shop, {
  upgrade: ({ users, euros }) => ({ users, cents: euros * 100 }),
  commands: { sell: (state, cents: number) => (state.cents += cents) },
  queries: { euros: null },
});
export const stateLast = machine({
  commands: { join: (state: Pick<Shop, "users">, name: string) => state.users.add(name).size },
  state(): Shop {
    return { users: new Set(), euros: 0 };
  },
});
typeOf(stateLast.state()).is<Shop>();

export const timed = machine({
  state: () => new Set<string>(),
  inputs: { expire: schema<string, number>() },
  commands: {
    hold(_held, seat: string, at) {
      at.schedule(seat, { afterMs: 1, command: "expire", input: 1 });
      at.schedule(seat, { afterMs: 1, command: "expire", input: seat }); // error: 'string' is not
      at.schedule(seat, { afterMs: 1, command: "free", input: { seat, why: "late" } });
      at.schedule(seat, { afterMs: 1, command: "free", input: { seat: 1 } }); // error: not
      at.schedule(seat, { afterMs: 1, command: "clear" });
      at.schedule(seat, { afterMs: 1, command: "drop", input: seat });
      at.schedule(seat, { afterMs: 1, command: seat ? "expire" : "drop", input: seat });
      at.schedule(seat, { afterMs: 1, command: seat, input: seat });
      guests.commands.register(new Set(), new InviteDto(), at);
    },
    named(_held, seat: string, at: At<"drop", { drop: string }>) {
      at.schedule(seat, { afterMs: 1, command: "drop", input: 1 }); // error: 'number' is not
    },
    expire: (_held, nth) => nth,
    free: (held: Set<string>, one: { seat: string; why?: "late" }) => held.delete(one.seat),
    clear: (held: Set<string>) => held.clear(),
    drop: (held, seat: string) => held.delete(seat),
  },
});
export const timedAgain = nextVersion(timed, {
  commands: {
    again(held, seat: string, at) {
      at.schedule(seat, { afterMs: 1, command: "drop", input: seat });
      at.schedule(seat, { afterMs: 1, command: "drop", input: 1 }); // error: 'number' is not
      at.schedule(seat, { afterMs: 1, command: "expire", input: seat }); // error: 'string' is not
      at.schedule(seat, { afterMs: 1, command: "free", input: seat });
      at.schedule(seat, { afterMs: 1, command: "mark", input: 1 }); // error: 'number' is not
      timed.commands.hold(held, seat, at);
    },
    mark: (held: Set<string>, seat: string) => held.has(seat),
    expire: (_held, nth) => -nth,
    free: (held, seat: string) => held.delete(seat),
  },
});
export function genericTimer<T>() {
  return machine({
    state: () => [] as T[],
    commands: {
      add: (list: T[], item: T) => list.push(item),
      later: (_list, item: T, at) => at.schedule("key", { afterMs: 1, command: "add", input: item }),
    },
  });
}

export const opening = open({ ...fromEnv(), machine: guests });
export const connecting = connect({ machine: third });
export const testing = testCluster({ machine: looser });

export async function call(cluster: Cluster<typeof guests>, other: Cluster<typeof stillUntyped>) {
  typeOf(await cluster.do.invite("Ann")).is<number>();
  typeOf(await cluster.do.register({ ...new InviteDto() })).is<number>();
  typeOf(await cluster.do.stamp()).is<number>();
  typeOf(await cluster.ask.all()).is<Set<string>>();
  await cluster.do.invite(7); // error: 'number' is not assignable to parameter of type 'string'
  await cluster.do.register({ note: "" }); // error: 'name' is missing
  typeOf(await other.do.get("key")).is<any>();
  await other.do.set(7); // error: 'number' is not assignable to parameter of type 'string'

  const client = await connecting;
  typeOf(await client.do.add("1")).is<number[]>();
  typeOf(await client.do.take("1")).is<number[]>();
  typeOf(await client.do.twice(1)).is<number[]>();
  typeOf(await client.do.count()).is<number>();
  typeOf(await client.ask.above("1")).is<number[]>();
  typeOf(await client.ask.total()).is<number>();
  await client.do.reset(); // error: 'reset' does not exist

  await (await connect({ machine: machine(JSON.parse("")) })).do.anything();

  const test = await testing;
  await test.do.set({ any: "thing" });
  typeOf(await test.do.size()).is<number>();
  const plain: Cluster = test;
  typeOf(await plain.lock("name", async () => 1 + 1)).is<number>();
  await simulate({
    machine: guests,
    workload: (_random, _nth, earlier) => ({ invite: earlier.invite[0]?.input ?? "Ann" }),
    seed: 1,
  });
  test.failNext("do.set", "unknown-done");
  await (await test.rollOut(guests)).do.invite("Ann");
  await simulate({
    machine: () => simulated(guests),
    workload: () => ({ invite: "Ann" }),
    seed: 1,
  });
  await call(await opening, await open({ dir: "data", machine: stillUntyped }));
}

const state = () => ({ byId: new Map<string, any>() });
machine({ state, commands: { wait: async (state) => state.byId.get("") } }); // error: can't wait
machine({ state, commands: { set: (state) => state.byId.set("", 1) } }); // error: whole Map
machine({ state, commands: { typo: (state) => state.byName } }); // error: 'byName' does not exist
machine({ state, commands: { typo: () => unknownName } }); // error: Cannot find name
nextVersion(loose, { commands: { wait: async (state) => state.last } }); // error: can't wait
nextVersion(loose, { commands: { typo: (state) => state.first } }); // error: 'first' does not exist
nextVersion(checked, { upgrade: (old) => ({ sum: old.total }) }); // error: doesn't fit
machine({
  state,
  inputs: { set: schema<string, number>() },
  commands: { set: (_state, text: string) => text }, // error: parameters 'text' and 'input'
});
machine({ state, commands: {}, version: 2, upgrade: state }); // error: 'upgrade' does not exist
machine({ state, commands: {}, version: 2, previous: loose }); // error: 'previous' does not exist
machine({ state, commands: { size: 1 } }); // error: 'number' is not assignable

export const byReason: Record<NotDone["reason"], number> = {};
export const byCode: Record<Condition["code"], number> = {};
export const byKind: Record<NodeEvent["kind"] | ClusterEvent["kind"], number> = {};
export const kindsOf = (events: ClusterEvent[]) => events.map(({ kind }) => kind);
export const textOf = (one: ClusterEvent | { kind: "mine" }) => one.kind === "slow" && one.text;
export class Busy extends NotDone {
  override readonly reason = "my own";
}

/** A table needs every literal of its key type, and `string` has none. */
declare function lookUp<K extends string>(key: K, table: Record<K, number>): number;
declare function logFields(...fields: readonly Record<string, unknown>[]): void;

export async function inferred(error: unknown) {
  const [member, client] = [await open({ dir: "data" }), await connect({ members: [] })];
  if (!(error instanceof NotDone)) throw error;
  lookUp(error.reason, { busy: 409 });
  const { conditions = [] } = member.status();
  for (const { code } of conditions) lookUp(code, { quota: 2 });
  for await (const event of client.events()) logFields(event, { n: lookUp(event.kind, { slow: 1 }) });
  for await (const event of member.events()) {
    lookUp(event.kind, { slow: 1 });
    logFields(event, member.status(), ...conditions);
    const named: [NotDone, NotDone, readonly Condition[], NodeEvent] = [error, error, conditions, event];
    // A declaration file must be able to spell out all of these.
    return { named, error, reason: error.reason, conditions, event, kind: event.kind };
  }
}
