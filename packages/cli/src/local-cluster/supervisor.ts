/** Runs the servers of a local cluster: restarts them, reports events, and stops them in order. */

import { formatAddress } from "@holdfast/node";
import type { ClusterControls, ProcessView, ServerAction, ServerEvent } from "@holdfast/server";
import type { Color } from "../program/output.ts";
import { type ServerCommand, SupervisedServer } from "./supervised-server.ts";
import type { ChildMessage } from "./supervision.ts";

export interface SupervisorOptions {
  readonly servers: readonly ServerCommand[];
  /** Number of servers that the cluster needs to work. */
  readonly needed: number;
  /** Prints a line of a node or of the supervisor. */
  readonly print: (who: string, color: Color, line: string) => void;
  /** Called with what happens to the processes, for the live page. */
  readonly onEvent: (event: ServerEvent) => void;
}

const COLORS: readonly Color[] = ["cyan", "magenta", "yellow", "blue", "green"];
const SUPERVISOR_NAME = "cluster";

/** What the page's controls do, as the end of a sentence. `kill` and `start` have other events. */
const DONE: Readonly<Partial<Record<ServerAction, string>>> = {
  pause: "is paused",
  resume: "continues",
  "cut-off": "is cut off from the others",
  join: "is connected to the others again",
};

export class Supervisor implements ClusterControls {
  readonly #members: readonly SupervisedServer[];
  readonly #onEvent: SupervisorOptions["onEvent"];
  readonly #print: SupervisorOptions["print"];
  readonly #needed: number;
  /** Resolves with an error message if too many servers can't start. */
  readonly failed: Promise<string>;
  #fail: (line: string) => void = () => {};
  #term = 0;
  #leader = 0;
  #hasPrintedReady = false;
  #stopping = false;

  constructor(options: SupervisorOptions) {
    this.#print = options.print;
    this.#onEvent = options.onEvent;
    this.#needed = options.needed;
    this.failed = new Promise((resolve) => {
      this.#fail = resolve;
    });
    this.#members = options.servers.map((server, i) => this.#member(server, i));
  }

  start(): void {
    for (const { process } of this.#members) process.start();
  }

  /** Stops the servers one by one, the leader last to avoid elections. */
  async stop(): Promise<void> {
    this.#stopping = true;
    for (const { process } of this.#members) process.hold();
    const order = this.#members.toSorted(
      (a, b) => Number(a.id === this.#leader) - Number(b.id === this.#leader),
    );
    for (const member of order) {
      await member.process.stop();
      this.#printStatus(`${member.name} has stopped`);
    }
  }

  kill(): void {
    for (const { process } of this.#members) process.kill();
  }

  processOf(id: number): ProcessView {
    return this.#find(id).view();
  }

  control(id: number, action: ServerAction): string | undefined {
    if (this.#stopping) return "The cluster is stopping.";
    const obstacle = this.#find(id).control(action);
    const done = DONE[action];
    const isTrouble = action === "pause" || action === "cut-off";
    if (obstacle === undefined && done !== undefined) {
      this.#report(id, action, `Member ${id} ${done}.`, isTrouble);
    }
    return obstacle;
  }

  #find(id: number): SupervisedServer {
    const member = this.#members.find((candidate) => candidate.id === id);
    if (member === undefined) throw new Error(`There is no member ${id}`);
    return member;
  }

  #member(server: ServerCommand, i: number): SupervisedServer {
    const color = COLORS[i % COLORS.length] ?? "cyan";
    const member: SupervisedServer = new SupervisedServer(server, color, {
      onLine: (line) => this.#print(member.name, color, line),
      onMessage: (message) => this.#onMessage(member, message),
      onUnexpectedEnd: (how, restartMs) => this.#onUnexpectedEnd(member, how, restartMs),
    });
    return member;
  }

  #onMessage(member: SupervisedServer, message: ChildMessage): void {
    switch (message.kind) {
      case "listening":
        member.hasListened = true;
        member.startFailure = undefined;
        member.reportedFailure = undefined;
        break;
      case "leader":
        this.#onLeader(message.term, message.leader);
        break;
      case "failed":
        if (member.hasListened) this.#print(member.name, member.color, message.message);
        else member.startFailure = message.message;
        return;
    }
    this.#printReady();
  }

  #onLeader(term: number, leader: number): void {
    if (term < this.#term || (term === this.#term && leader === this.#leader)) return;
    this.#term = term;
    this.#leader = leader;
    this.#printStatus(`member ${leader} leads in term ${term}`);
  }

  #onUnexpectedEnd(member: SupervisedServer, how: string, restartMs: number): void {
    if (this.#stopping) return;
    const restart = `it starts again in ${restartMs / 1000} s`;
    const isLeader = member.id === this.#leader;
    this.#reportEnd(member, how, restart);
    if (member.hasListened) {
      const was = isLeader ? " (the leader)" : "";
      this.#printStatus(`${member.name}${was} ${how}; ${restart}`);
      return;
    }
    member.startFailure ??= how;
    const able = this.#members.filter(({ startFailure }) => startFailure === undefined);
    if (able.length < this.#needed) {
      this.#fail(`${member.name}: ${member.startFailure}`);
      return;
    }
    this.#printStatus(
      `${member.name} can't start, the others go on without it: ${member.startFailure}`,
    );
    this.#printStatus(`${member.name}: ${restart}`);
    this.#printReady();
  }

  #reportEnd(member: SupervisedServer, how: string, restart: string): void {
    const { id } = member;
    const { note } = member.view();
    // A server that can't start tries again and again.
    if (note !== undefined && note === member.reportedFailure) return;
    member.reportedFailure = note;
    const what = note === undefined ? how.replace(/ by SIG\w+$/, "") : `failed: ${note}`;
    const text = `Member ${id}${id === this.#leader ? ", the leader," : ""} ${what}; ${restart}.`;
    this.#report(id, note === undefined ? "killed" : "failed", text, true);
  }

  /**
   * Prints the addresses once, when all servers that can start are listening and there is a leader.
   */
  #printReady(): void {
    const leader = this.#members.find(({ id }) => id === this.#leader);
    const isReady =
      leader !== undefined &&
      this.#members.every((member) => member.hasListened || member.startFailure !== undefined);
    if (this.#hasPrintedReady || !isReady) return;
    this.#hasPrintedReady = true;
    const running = this.#members.filter((member) => member.hasListened);
    const urls = running.map(({ client }) => `http://${formatAddress(client)}`);
    const url = (i: number): string => urls[i % urls.length] ?? "";
    this.#printStatus("ready; clients may ask any of these:");
    for (const { client, name, process } of running) {
      this.#printStatus(
        `  ${name}  http://${formatAddress(client)}  process ${process.pid ?? "-"}`,
      );
    }
    this.#printStatus("try: write on one member, read on another, see who leads");
    this.#printStatus(`  curl -s ${url(0)}/v3/kv/put -d '{"key":"Zm9v","value":"YmFy"}'`);
    this.#printStatus(`  curl -s ${url(1)}/v3/kv/range -d '{"key":"Zm9v"}'`);
    this.#printStatus(`  curl -s ${url(2)}/status`);
    this.#printStatus(
      `then kill the leader (kill -9 ${leader.process.pid ?? "-"}) and watch; Ctrl-C stops all`,
    );
  }

  #report(node: number, kind: string, text: string, isTrouble: boolean): void {
    this.#onEvent({ at: Date.now(), node, kind, text, ...(isTrouble && { isTrouble }) });
  }

  #printStatus(line: string): void {
    this.#print(SUPERVISOR_NAME, "green", line);
  }
}
