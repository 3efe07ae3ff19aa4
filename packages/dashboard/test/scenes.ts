/** The states of the page, by name: each brings a fake page server into it. */

import { SCHEDULES } from "./fake-leases.ts";
import { FakePageServer } from "./fake-page-server.ts";
import { fillRuns } from "./fake-runs.ts";

export interface Scene {
  readonly size?: number;
  /** What the page must say first. */
  readonly headline: RegExp;
  readonly isTrouble?: boolean;
  /** Runs before the browser opens the page. */
  readonly prepare?: (server: FakePageServer) => void;
  /** Runs once the page shows the cluster. */
  readonly whenShown?: (server: FakePageServer) => void;
  /** Selects what is clicked then. */
  readonly click?: string;
  /** The headline takes a few seconds. */
  readonly isSlow?: boolean;
}

const AGREE = /^All \w+ members agree\. Member \d leads\.$/;

/** Kills the leader and lets the rest elect another. */
function killLeader(server: FakePageServer): void {
  const { cluster } = server;
  cluster.control(cluster.leader, "kill");
  cluster.run(5200);
  // Else it would start again, on a slow machine before anyone looks.
  server.isFrozen = true;
}

function other({ cluster }: FakePageServer): number {
  return (cluster.leader % cluster.servers.length) + 1;
}

/** Starts a fake page server in the state of a scene. */
export async function openScene(name: string): Promise<FakePageServer> {
  const scene = SCENES[name];
  if (scene === undefined) throw new Error(`there is no scene ${name}`);
  const server = new FakePageServer(scene.size ?? 3);
  server.fill(name === "empty");
  scene.prepare?.(server);
  await server.listen();
  return server;
}

export const SCENES: Readonly<Record<string, Scene>> = {
  healthy: { headline: AGREE },
  five: { size: 5, headline: AGREE },
  seven: { size: 7, headline: AGREE },
  "leader-killed": {
    headline: /^Member \d took over in 0\.4 s\. Nothing was lost\.$/,
    prepare: killLeader,
  },
  "five-two-gone": {
    size: 5,
    headline: /^Members \d and \d are missing\. The others go on\.$/,
    prepare(server) {
      const id = other(server);
      server.cluster.control(id, "pause");
      server.cluster.control((id % 5) + 1, "cut-off");
      server.cluster.run(4000);
    },
  },
  electing: {
    headline: /^Member \d is missing\. The others elect a leader\.$/,
    prepare(server) {
      server.cluster.control(server.cluster.leader, "kill");
      server.cluster.run(200);
      server.isFrozen = true;
    },
  },
  "catching-up": {
    headline: /^Member \d is catching up\.$/,
    prepare(server) {
      const id = other(server);
      server.cluster.control(id, "pause");
      server.cluster.run(12_000);
      server.cluster.control(id, "resume");
      server.cluster.run(100);
      server.isFrozen = true;
    },
  },
  snapshot: {
    headline: /^Member \d is catching up\.$/,
    prepare(server) {
      const id = other(server);
      server.cluster.control(id, "pause");
      server.cluster.run(30_000);
      server.cluster.control(id, "resume");
      server.cluster.run(1500);
      server.isFrozen = true;
    },
  },
  "no-majority": {
    headline: /^Writes have stopped: two of three members are missing\.$/,
    isTrouble: true,
    prepare(server) {
      server.cluster.control(server.cluster.leader, "kill");
      server.cluster.run(2500);
      server.cluster.control(server.cluster.leader, "pause");
      server.cluster.run(3500);
      server.isFrozen = true;
    },
  },
  "no-election": {
    headline: /^Writes have stopped: no member wins an election\.$/,
    isTrouble: true,
    isSlow: true,
    prepare({ cluster }) {
      cluster.hasControls = false;
      for (const { id } of cluster.servers) {
        const peers = cluster.servers
          .filter((one) => one.id !== id)
          .map((one) => ({ id: one.id, roundTripMs: null }));
        cluster.patches.set(id, {
          status: {
            role: "pre-candidate",
            leader: 0,
            trouble: `Node ${id} knows no leader.`,
            peers,
          },
        });
      }
    },
  },
  disconnected: {
    headline: /^This page reaches no member\.$/,
    isTrouble: true,
    isSlow: true,
    whenShown: (server) => server.disconnect(),
  },
  lost: {
    headline: /^2 acknowledged writes are missing\.$/,
    isTrouble: true,
    prepare({ cluster }) {
      cluster.lostKeys = ["test/5/1041", "test/2/1044"];
    },
  },
  "cannot-start": {
    headline: /^Member 3 is missing\. The others go on\.$/,
    prepare({ cluster }) {
      const note = "data/3/log/0000000004.wal is damaged at byte 81920";
      const text = `Node 3 can't start: ${note}.`;
      cluster.control(3, "pause");
      cluster.patches.set(3, { view: { process: "failed", note, startsInMs: 7000 } });
      cluster.run(7000);
      const { at } = cluster.view();
      cluster.events.push({ id: "x", at, node: 3, kind: "trouble", text, isTrouble: true });
    },
  },
  "disk-full": {
    headline: /^Member 2 can't save snapshots\.$/,
    prepare({ cluster }) {
      cluster.patches.set(2, { status: { snapshotFailure: "no space left on the disk (ENOSPC)" } });
    },
  },
  condition: {
    headline: /^Member 2 reports disk-low\.$/,
    prepare({ cluster }) {
      const text = "has too little space on its disk";
      const remedy = "Free enough space for a snapshot, or enlarge the disk.";
      const conditions = [{ code: "disk-low", text, remedy, isTrouble: false }] as const;
      cluster.patches.set(2, { status: { conditions } });
    },
  },
  starting: {
    headline: /^The members are starting\.$/,
    prepare({ cluster }) {
      const view = { process: "starting", sinceMs: 400, status: null, statusAgeMs: null } as const;
      for (const { id } of cluster.servers) cluster.patches.set(id, { view });
    },
  },
  loading: {
    headline: /^Asking the members$/,
    prepare(server) {
      server.isMute = true;
    },
  },
  empty: { headline: AGREE },
  history: {
    headline: AGREE,
    prepare({ store }) {
      store.application = {};
    },
    click: 'text="flags/new-checkout"',
  },
  locks: { headline: AGREE, click: "#tab-locks" },
  jobs: {
    headline: /^The job cleanup is overdue\.$/,
    prepare({ store }) {
      const text = 'The job "cleanup" is overdue by 3 h. Start a process that has its schedule.';
      const problems = [{ kind: "job", name: "cleanup", state: "overdue", text }] as const;
      store.application = { ...store.application, schedules: SCHEDULES, problems };
    },
  },
  runs: { headline: AGREE, prepare: ({ store }) => fillRuns(store) },
  "run-table": { headline: AGREE, prepare: ({ store }) => fillRuns(store), click: "#lines .bars" },
  "cut-off": {
    headline: /^Member 3 is missing\. The others go on\.$/,
    prepare({ cluster }) {
      // Without writes, its log stays as long as the leader's.
      cluster.writes.perSecond = 0;
      cluster.run(3000);
      cluster.control(3, "cut-off");
      cluster.run(3000);
    },
  },
  backup: {
    headline: AGREE,
    prepare({ cluster }) {
      const { at } = cluster.view();
      const file = "backups/holdfast-20300101T120000Z-5f3a9c21-1-7be2.backup";
      cluster.events.push(
        { id: "s", at, node: 1, kind: "snapshot-taken", text: "Node 1 saved a snapshot." },
        { id: "b", at, node: 1, kind: "backup", text: `Node 1 has a current backup in ${file}.` },
      );
    },
  },
  maps: { headline: AGREE, click: "#tab-maps" },
  machine: { headline: AGREE, click: "#tab-machine" },
  leases: { headline: AGREE, click: "#tab-leases" },
  watchers: { headline: AGREE, click: "#tab-watchers" },
  production: {
    headline: AGREE,
    prepare({ cluster }) {
      cluster.hasControls = false;
    },
  },
  "production-trouble": {
    headline: /^Member 3 is missing\. The others go on\.$/,
    prepare({ cluster }) {
      cluster.hasControls = false;
      cluster.control(3, "pause");
      cluster.run(95_000);
    },
  },
};
