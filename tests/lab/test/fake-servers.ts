/**
 * Servers for tests of the harness. They share one log instead of running Raft, and make errors on
 * purpose.
 */

import type { Index, NodeId, Term } from "@holdfast/raft";
import { receiver } from "@holdfast/testkit";
import type { CourseServer, CourseStore, Launch, ServerFactory } from "../src/course-server.ts";

export interface Fault {
  /** True for servers that claim to lead. By default only the first one does. */
  readonly leads?: (id: NodeId) => boolean;
  readonly term?: (id: NodeId) => Term;
  /** The entries to deliver in place of one entry. By default only that entry. */
  readonly deliver?: (
    id: NodeId,
    index: Index,
    bytes: Uint8Array,
  ) => readonly (readonly [Index, Uint8Array])[];
  /** Called at each start, before the entries of the log are delivered. */
  readonly restore?: (launch: Launch) => void;
  readonly logBytes?: number;
  /** The index that a server reports for a command. */
  readonly index?: (index: Index) => Index;
}

class FakeStore implements CourseStore {
  cut(): CourseStore {
    return this;
  }
}

interface Member {
  readonly launch: Launch;
  isAlive: boolean;
  applied: Index;
  snapshots: number;
}

export function fakeServers(
  fault: Fault = {},
): ServerFactory & { readonly snapshotsTaken: () => number } {
  const log: Uint8Array[] = [];
  const members = new Set<Member>();
  let snapshotsTaken = 0;
  const leads = fault.leads ?? ((id: NodeId): boolean => id === 1);
  const term = fault.term ?? ((): Term => 1);

  const applyAll = (member: Member): void => {
    const { launch } = member;
    while (member.isAlive && member.applied < log.length) {
      const index = ++member.applied;
      const bytes = log[index - 1] ?? new Uint8Array(0);
      for (const [at, what] of fault.deliver?.(launch.id, index, bytes) ?? [
        [index, bytes] as const,
      ]) {
        if (launch.consumer.command(at, what) !== undefined) snapshotsTaken++;
      }
    }
  };

  const launchMember = (launch: Launch): CourseServer => {
    const member: Member = { launch, isAlive: true, applied: 0, snapshots: 0 };
    members.add(member);
    launch.port.start(receiver(launch.id));
    fault.restore?.(launch);
    launch.clock.soon(() => applyAll(member));
    return {
      start: (command) => {
        const isLeader = leads(launch.id);
        if (!isLeader) return { index: -1, term: term(launch.id), isLeader };
        const index = log.push(command);
        launch.clock.setTimer(1, () => {
          for (const other of members) applyAll(other);
        });
        return { index: fault.index?.(index) ?? index, term: term(launch.id), isLeader };
      },
      state: () => ({ term: term(launch.id), isLeader: leads(launch.id) }),
      logBytes: () => fault.logBytes ?? 0,
      kill: () => {
        member.isAlive = false;
        members.delete(member);
      },
    };
  };

  return {
    newStore: () => new FakeStore(),
    launch: (launch) => Promise.resolve(launchMember(launch)),
    snapshotsTaken: () => snapshotsTaken,
  };
}
