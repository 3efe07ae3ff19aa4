/** What the live page is sent: the state of a whole cluster, and its events. */

import type { NodeEvent, StatusPage } from "@holdfast/node";

/** An event of a server, or of its process. */
export type ServerEvent = NodeEvent;

/** Ids tell a browser where to continue after a lost connection. */
export interface ClusterEvent extends ServerEvent {
  readonly id: string;
}

/**
 * State of a server's process as its supervisor knows it. `failed`: it can't start. `unknown`: it
 * has no supervisor.
 */
export type ProcessState =
  | "running"
  | "starting"
  | "killed"
  | "paused"
  | "failed"
  | "stopped"
  | "unknown";

/** A server's process as its supervisor knows it. */
export interface ProcessView {
  readonly process: ProcessState;
  /** Whether the server is cut off from its peers. */
  readonly isCutOff: boolean;
  /** Time since `process` or `isCutOff` changed. */
  readonly sinceMs: number;
  /** Time until a killed or failed server starts again. */
  readonly startsInMs?: number;
  /** Why it failed, or why its peer port doesn't answer, on one line. */
  readonly note?: string;
}

export interface ServerView extends ProcessView {
  readonly id: number;
  /** That of its HTTP port or its peer port, as `host:port`. */
  readonly address: string;
  /** Its latest status, or null if it has never answered. */
  readonly status: StatusPage | null;
  /** Age of that status. */
  readonly statusAgeMs: number | null;
}

/** One second of the write test. */
export interface TestSecond {
  /** Unix time in seconds. */
  readonly second: number;
  readonly count: number;
  /** Half of the writes took at most this long. Null without a write. */
  readonly halfMs: number | null;
  /** 99 % of the writes took at most this long. */
  readonly mostMs: number | null;
}

/** The write test: numbered values are written and read back. */
export interface TestView {
  readonly isRunning: boolean;
  readonly acknowledged: number;
  /** Acknowledged writes that were found missing or changed. */
  readonly lost: number;
  /** Keys of lost writes, for a report. */
  readonly lostKeys: readonly string[];
  /** Complete seconds, newest last, at most 90. */
  readonly seconds: readonly TestSecond[];
}

export interface ClusterView {
  /** Unix time in ms. */
  readonly at: number;
  /** False in production, where the page can't control servers. */
  readonly hasControls: boolean;
  /** In order of id. */
  readonly servers: readonly ServerView[];
  /** Null without controls. */
  readonly test: TestView | null;
}
