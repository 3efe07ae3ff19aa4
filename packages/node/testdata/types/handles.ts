/**
 * A program that names the types of what Holdfast returns. Each has the calls and fields that the
 * manual shows, and no others.
 */

import { type ClusterMembers, type Kv, type Member, open, type Schedules } from "holdfast";
import type { Raft } from "holdfast/raft";
import {
  type HoldfastNode,
  type Machine,
  type ClusterMembers as NodeMembers,
  openNode,
} from "holdfast/replica";
import { type HoldfastServer, serve } from "holdfast/server";

/** Compiles only if `Names` are all names in `T`. */
declare function namesOf<T>(): {
  are<Names extends keyof T>(...missing: keyof T extends Names ? [] : [Exclude<keyof T, Names>]): void;
};

interface Counter extends Machine<number> {
  total: number;
}

export async function useNode(machine: Counter): Promise<number> {
  const options = { id: 1, dir: "data", listen: "a:7101", peers: { 1: "a:7101" }, machine };
  await using node: HoldfastNode<number, Counter> = await openNode<number, Counter>(options);
  const ofAnyMachine: HoldfastNode<unknown> = node;
  const members: NodeMembers = ofAnyMachine.members;
  await grow(members);
  const { result } = await node.propose(new Uint8Array(1), { timeoutMs: 100 });
  return result + (await node.ask(({ total }) => total)) + node.peek(({ total }) => total);
}

export async function useMember(): Promise<[Kv, Schedules, HoldfastServer]> {
  const member: Member = await open({ dir: "data" });
  await grow(member.members);
  return [member.kv, member.schedules, await serve(member, { listen: "127.0.0.1:0" })];
}

async function grow(members: ClusterMembers): Promise<void> {
  await members.add(members.list().length + 1, "d:7101", { votes: false });
}

namesOf<HoldfastNode<number>>().are<
  | ("members" | "status" | "explain" | "events" | "metrics" | "close" | typeof Symbol.asyncDispose)
  | ("propose" | "outcome" | "ask" | "peek" | "snapshot")
>();
namesOf<ClusterMembers>().are<
  | ("list" | "add" | "promote" | "update" | "remove" | "replace" | "lead")
  | ("change" | "plan" | "setPriority" | "adopt")
>();
namesOf<HoldfastServer>().are<"address" | "status" | "close">();
namesOf<Raft>().are<"config" | "term" | "commit" | "role" | "log">();
namesOf<Raft["role"]>().are<"kind">();
namesOf<Raft["log"]>().are<"members">();
