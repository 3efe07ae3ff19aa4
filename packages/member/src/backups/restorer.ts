/**
 * What a member with an empty directory does about the backups of an earlier cluster. It vetoes the
 * founding of an empty cluster. The founder with the newest backup restores that instead if it has
 * the option `restore`, and otherwise all wait for an operator (restore-5 to restore-9). The host
 * creates it, so that programs without backups, such as the playground, don't carry its code.
 */

import { CallError, JoinedSignal, type OperatorRequest, settles } from "@holdfast/library";
import { assert } from "@holdfast/raft";
import {
  Backoff,
  type Clock,
  DiskError,
  type Finder,
  isError,
  isNumber,
  isPlausibleDate,
  listed,
  messageOf,
  type Replica,
  type Restoring,
  type RestoringNode,
  restoreInPlace,
} from "@holdfast/replica";
import { stopIfBug } from "../basics/guard.ts";
import type { MemberCalls } from "../calls/member-calls.ts";
import type { MemberMachine } from "../state/member-machine.ts";
import type { Verified } from "./backup-choice.ts";
import { BackupFolder, type FolderContent } from "./backup-folder.ts";
import { timeOf } from "./backup-names.ts";
import type { HostedBackups } from "./backup-options.ts";
import { checkOwner } from "./backup-owner.ts";
import {
  type Decision,
  decide,
  isOffer,
  type Offer,
  restoreInProgress,
  waitsFor,
} from "./offers.ts";
import { TimedDisk } from "./timed-disk.ts";

export interface RestorerParts {
  readonly replica: Replica<unknown>;
  readonly calls: MemberCalls;
  readonly machine: Pick<MemberMachine, "date" | "observe">;
  /** See `NameParts`. */
  readonly deployment: string | undefined;
  /** Sends a request as it is. */
  readonly call: (address: string, request: OperatorRequest) => Promise<unknown>;
}

type Outcome = "founded" | "waiting" | "failed";

const DISK_MS = 10_000;
const POLL_MS = 200;
const RETRY_MS_MAX = 2000;
/** A copy that has failed may have been large. */
const COPY_RETRY_MS_MAX = 60_000;

export class Restorer implements Restoring {
  readonly firstVeto: string;
  readonly #clock: Clock;
  readonly #mayRestore: boolean;
  readonly #pathOf: HostedBackups["pathOf"];
  readonly #stopped = new JoinedSignal();
  readonly #target: TimedDisk;
  readonly #folder: BackupFolder;
  /** See `Offer`. */
  readonly #restorers = new Set<number>();
  #attached: RestoringNode | undefined;
  #started: RestorerParts | undefined;
  #running: Promise<void> = Promise.resolve();
  #attempting: Promise<Outcome> = Promise.resolve("waiting");
  #reading: Promise<FolderContent> | undefined;
  /** For its offers. Copying isn't a phase: the node stays empty, and may be called or join. */
  #isRestoring = false;

  /** It closes `target`, so that must not be the one for writing backups. */
  constructor({ target, pathOf, restore = false }: HostedBackups, clock: Clock) {
    this.#clock = clock;
    this.#mayRestore = restore;
    this.#pathOf = pathOf;
    this.#target = new TimedDisk(target, clock, DISK_MS, this.#stopped);
    this.#folder = new BackupFolder(this.#target);
    this.firstVeto = `has yet to read the backups in ${pathOf("")}`;
  }

  attach(node: RestoringNode): void {
    this.#attached = node;
  }

  /** Resolves after the first attempt, so a member that is alone has its cluster then. */
  start(parts: RestorerParts): Promise<void> {
    this.#started = parts;
    return new Promise((resolve) => {
      this.#running = this.#run(resolve)
        .catch((error: unknown) => void stopIfBug(parts.replica, error))
        .finally(() => {
          this.#stopped.fire();
          resolve();
        });
    });
  }

  /** The answer to the call `backups`. Rejects unless the directory is empty. */
  async offer({ restorer }: OperatorRequest): Promise<Offer> {
    const { holdings } = this.#isEmpty ? await this.#read() : { holdings: [] };
    if (!this.#isEmpty) throw new CallError("CALL_REFUSED", "It belongs to a cluster");
    // A restore will probably follow, because founders ask only if one of them has a backup.
    this.#node.entrance.isRestoreExpected = true;
    if (typeof restorer === "number" && isNumber(restorer)) {
      this.#restorers.add(restorer);
      this.#setVeto(this.#node.entrance.veto);
    }
    return this.#offerOf(holdings);
  }

  /** For `holdfast init`. If this node is still empty afterwards, its veto says why. */
  async restoreHere(finder: Finder): Promise<void> {
    await this.#attempt(finder);
  }

  /** Doesn't wait for a folder that hangs. */
  async close(): Promise<void> {
    this.#stopped.fire();
    await Promise.all([this.#running, this.#attempting]);
  }

  get #node(): RestoringNode {
    assert(this.#attached !== undefined, "restorer: no replica is attached");
    return this.#attached;
  }

  get #parts(): RestorerParts {
    assert(this.#started !== undefined, "restorer: not started");
    return this.#started;
  }

  get #isEmpty(): boolean {
    return this.#node.entrance.isEmpty;
  }

  get #isRunning(): boolean {
    return !this.#stopped.aborted && this.#node.driver.isRunning;
  }

  async #run(onAttempt: () => void): Promise<void> {
    if (!(await this.#restoreOrYield(onAttempt))) return;
    await this.#parts.calls.read(() => {}, { signal: this.#stopped }).catch(() => {});
  }

  /**
   * Goes on until this node has a cluster, because the files in the folder may change. Resolves
   * with whether an attempt has founded that cluster.
   */
  async #restoreOrYield(onAttempt: () => void): Promise<boolean> {
    const waiting = new Backoff(this.#clock, POLL_MS, RETRY_MS_MAX);
    const failing = new Backoff(this.#clock, RETRY_MS_MAX, COPY_RETRY_MS_MAX);
    while (this.#isRunning && this.#isEmpty) {
      const outcome = await this.#attempt(this.#node.finder);
      if (!this.#isEmpty) return outcome === "founded";
      onAttempt();
      const backoff = outcome === "failed" ? failing : waiting;
      await this.#parts.replica.pause(backoff.next(), this.#stopped);
    }
    return false;
  }

  /** Attempts run one at a time. */
  #attempt(finder: Finder): Promise<Outcome> {
    const attempt = async (): Promise<Outcome> => {
      const decision = await this.#compare(finder).catch((error: unknown) => this.#failure(error));
      if (typeof decision === "object") return await this.#tryToRestore(decision.backup, finder);
      this.#setVeto(decision);
      // A node that lists only itself gets no hello that would make it act on the end of its veto.
      const finding = finder.find();
      const isAlone = finding.by === "list" && finding.isAlone;
      return isAlone && this.#node.entrance.advance(finding) === "found" ? "founded" : "waiting";
    };
    this.#attempting = this.#attempting.then(attempt);
    return this.#attempting;
  }

  async #tryToRestore({ name }: Verified, finder: Finder): Promise<Outcome> {
    this.#setVeto(`is restoring ${this.#pathOf(name)}`);
    this.#isRestoring = true;
    try {
      return await this.#restore(name, finder);
    } catch (error) {
      stopIfBug(this.#parts.replica, error);
      this.#setVeto(`can't restore ${this.#pathOf(name)}: ${messageOf(error)}`);
      return "failed";
    } finally {
      this.#isRestoring = false;
    }
  }

  /** The backup that this node must restore now, or why it waits. Undefined if it has none. */
  async #compare(finder: Finder): Promise<Decision | undefined> {
    const folder = this.#pathOf("");
    const { holdings, unusable } = await this.#read();
    const hasFiles = holdings.length + unusable.length > 0;
    if (!this.#isEmpty || (!hasFiles && this.#restorers.size === 0)) return undefined;
    const finding = finder.find();
    if (!this.#node.entrance.mayRestore(finding)) {
      return "waits for the other founders to compare their backups";
    }
    // If an operator has chosen this node, no other will restore its backup.
    const isChosen = finding.by === "dns" && finding.isChosen;
    const own = this.#offerOf(holdings);
    const offers = await this.#offersAt(finding.others, own.isRestoring && !isChosen);
    if (typeof offers === "string") return offers;
    const busy = restoreInProgress(own, offers);
    if (busy !== undefined) return busy;
    if (!hasFiles) {
      // An operator may have moved the backups away, to start with an empty cluster.
      if (offers.every((one) => one.holdings.length === 0)) this.#restorers.clear();
      return undefined;
    }
    const all = [own, ...offers];
    const decision = decide(isChosen ? all : all.sort((a, b) => a.number - b.number), folder, own);
    if (typeof decision === "string" || decision.by === own) return decision;
    const [who, name] = [listed([decision.by.number]), decision.backup.name];
    if (!isChosen) return `waits for ${who} to restore ${name}`;
    return `lacks the newest backup: copy ${name} from ${who} to ${folder}, and try again`;
  }

  #offerOf(holdings: Offer["holdings"]): Offer {
    const { number } = this.#node.store.identity;
    const state = { mayRestore: this.#mayRestore, isRestoring: this.#isRestoring };
    return { number, holdings, restorers: [...this.#restorers], ...state };
  }

  /** A file that can't be read now may be the newest, so it isn't passed over. */
  #read(): Promise<FolderContent> {
    this.#reading ??= this.#folder
      .read()
      .then((content) => {
        const unread = content.unusable.find(({ error }) => error instanceof DiskError);
        if (unread !== undefined) throw unread.error;
        return content;
      })
      .finally(() => {
        this.#reading = undefined;
      });
    return this.#reading;
  }

  /** Those of the founders that have a folder for backups, or a veto if one doesn't say. */
  async #offersAt(addresses: readonly string[], hasCopied: boolean): Promise<Offer[] | string> {
    const { number } = this.#node.store.identity;
    const request = { call: "backups", ...(hasCopied && { restorer: number }) };
    const answers = await Promise.all(addresses.map((address) => this.#ask(address, request)));
    const at = answers.findIndex((answer) => answer !== null && !isOffer(answer));
    if (at === -1) return answers.filter(isOffer);
    const why = isError(answers[at]) ? messageOf(answers[at]) : "its answer can't be read";
    const remedy = "check that it runs, and can read its folder for backups";
    return `restores nothing until ${addresses[at]} says which backups it has: ${why}; ${remedy}`;
  }

  /** Resolves with the error if the call fails, or if this member closes. */
  async #ask(address: string, request: OperatorRequest): Promise<unknown> {
    const asked = this.#parts.call(address, request).catch((error: unknown) => error);
    const hasEnded = await settles(this.#clock, asked, { signal: this.#stopped });
    return hasEnded ? await asked : new Error("This member is closing");
  }

  async #restore(name: string, finder: Finder): Promise<Outcome> {
    const { replica, machine, deployment } = this.#parts;
    const date = machine.date();
    if (!isPlausibleDate(date)) {
      throw new Error(`new revisions are derived from the clock, which says ${timeOf(date)}`);
    }
    const { unusable } = await this.#read();
    const { entrance } = this.#node;
    return await this.#folder.open(name, async (header, chunks): Promise<Outcome> => {
      const own = replica.announcedBy(this.#node.store.identity.nodeId);
      const clusterAt = async (address: string): Promise<unknown> =>
        Object(await this.#ask(address, { call: "roster" })).clusterId;
      const finding = finder.find();
      const addresses = [own, ...(entrance.mayRestore(finding) ? finding.others : [])];
      await checkOwner(name, header, { deployment, addresses, clusterAt });
      const isStillRight = async (): Promise<boolean> => {
        const again = await this.#compare(finder);
        const isSame = typeof again === "object" && again.backup.name === name;
        return isSame && entrance.mayRestore(finder.find());
      };
      const backup = { ...header, chunks };
      if (!(await restoreInPlace(this.#node, backup, date, isStillRight))) return "waiting";
      const passed = unusable.map((one) => `; it has passed over ${one.name}, which is damaged`);
      const text = `has restored ${this.#pathOf(name)}, and lacks later writes${passed.join("")}`;
      if (this.#isRunning) machine.observe({ kind: "restored", subject: name, text });
      return "founded";
    });
  }

  #setVeto(reason: string | undefined): void {
    const [restorer] = this.#restorers;
    this.#node.entrance.veto = reason ?? (restorer === undefined ? undefined : waitsFor(restorer));
  }

  #failure(error: unknown): string {
    stopIfBug(this.#parts.replica, error);
    return (
      `founds no cluster until it has read the backups in ${this.#pathOf("")}: ` +
      `${messageOf(error)}; create the directory, or check its volume`
    );
  }
}
