/**
 * Clients append to lists and read them, while connections break and stall, members die and lose
 * each other, and clients give up. Every read shows the whole list, so a command that was lost,
 * carried out twice or too late is found.
 */

import { appendList, check, History } from "@holdfast/linearizability";
import { ClientPort } from "../src/client/client-port.ts";
import { NotDone, Unknown } from "../src/errors.ts";
import { readAnswer } from "../src/machine/answer-bytes.ts";
import { machine } from "../src/machine/machine.ts";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";

const FAULTS_END_MS = 20_000;
const CLIENTS = 3;
/** Callers of each client. */
const CALLERS = 2;
const KEYS = ["a", "b"];
const IDS = [1, 2, 3];

interface Append {
  readonly key: string;
  readonly value: number;
}

const lists = machine({
  state: () => ({ lists: new Map<string, number[]>() }),
  commands: {
    append({ lists }, { key, value }: Append) {
      lists.set(key, [...(lists.get(key) ?? []), value]);
      return null;
    },
  },
  queries: { read: ({ lists }, key: string) => lists.get(key) ?? [] },
});

export interface Judgment {
  /** What was wrong; undefined if all was well. */
  readonly problem: string | undefined;
  /** How many calls ended like this. */
  readonly ends: Readonly<Record<"done" | "notDone" | "unknown" | "settled", number>>;
}

/** `Client` may have a bug. */
export async function judgedClients(
  seed: number,
  Client: typeof ClientPort = ClientPort,
): Promise<Judgment> {
  let judgment: Judgment | undefined;
  await withClients(seed, async (stage) => {
    judgment = await new Run(stage).judge(Client);
  });
  if (judgment === undefined) throw new Error("The run has no result");
  return judgment;
}

class Run {
  readonly #stage: ClientScene;
  readonly #model = appendList();
  readonly #history = History.of(this.#model);
  readonly #ends = { done: 0, notDone: 0, unknown: 0, settled: 0 };
  readonly #problems: string[] = [];
  #values = 0;

  constructor(stage: ClientScene) {
    this.#stage = stage;
  }

  async judge(Client: typeof ClientPort): Promise<Judgment> {
    const stage = this.#stage;
    await stage.startAll(lists);
    const callers: Promise<void>[] = [];
    for (let nth = 0; nth < CLIENTS; nth++) {
      const client = stage.connect(ADDRESSES, Client);
      for (let at = 0; at < CALLERS; at++) callers.push(this.#call(client, `${nth}-${at}`));
    }
    await this.#disturb();
    await Promise.all(callers);
    if (this.#problems.length > 0) return { problem: this.#problems[0], ends: this.#ends };
    const result = check(this.#model, this.#history, { budget: { stepsMax: 5_000_000 } });
    if (result.verdict === "not-linearizable") this.#problems.push(result.counterexample.text);
    else if (result.verdict === "undecided") this.#problems.push("The check was undecided");
    return { problem: this.#problems[0], ends: this.#ends };
  }

  /** Calls until the faults have ended, and then a few times more, which must succeed. */
  async #call(client: ClientPort, name: string): Promise<void> {
    const { clock, random } = this.#stage;
    for (let calm = 0; calm < 3; ) {
      await clock.sleep(random.below(200));
      const isCalm = clock.now() > FAULTS_END_MS + 10_000;
      const isDone = await this.#callOnce(client, `${name}-${clock.now()}`);
      if (isCalm && !isDone) this.#problems.push("A call fails although all is well");
      if (isCalm) calm++;
    }
  }

  async #callOnce(client: ClientPort, name: string): Promise<boolean> {
    const { random } = this.#stage;
    const history = this.#history;
    const key = KEYS[random.below(KEYS.length)] ?? "";
    const isRead = random.chance(1, 3);
    const value = ++this.#values;
    const id = history.invoke(
      name,
      isRead ? { kind: "read", key } : { kind: "append", key, value },
    );
    const options = { timeoutMs: random.chance(1, 3) ? random.below(300) : 5000 };
    try {
      const answer = isRead
        ? await client.application.ask("read", key, options)
        : await client.application.run("append", { key, value }, options);
      const list = readAnswer(answer) as number[] | null;
      if (list !== null && new Set(list).size < list.length) {
        this.#problems.push(`A command was carried out twice: ${list}`);
      }
      history.ok(id, list);
      this.#ends.done++;
      return true;
    } catch (error) {
      if (error instanceof Unknown) await this.#settle(id, error);
      else if (error instanceof NotDone) history.fail(id);
      else throw error;
      if (error instanceof NotDone) this.#ends.notDone++;
      return options.timeoutMs < 5000;
    }
  }

  async #settle(id: number, error: Unknown): Promise<void> {
    this.#ends.unknown++;
    const { clock, random } = this.#stage;
    if (random.chance(1, 2)) return;
    const patience = new AbortController();
    const timer = clock.setTimer(2 * FAULTS_END_MS, () => patience.abort());
    try {
      await error.outcome(patience.signal);
      this.#history.ok(id, null);
      this.#ends.settled++;
    } catch (late) {
      if (patience.signal.aborted) this.#problems.push("An outcome stays unknown");
      if (!(late instanceof NotDone)) return;
      this.#history.fail(id);
      this.#ends.settled++;
    } finally {
      timer.cancel();
    }
  }

  async #disturb(): Promise<void> {
    const { clock, random } = this.#stage;
    while (clock.now() < FAULTS_END_MS) {
      await clock.sleep(random.below(1500));
      await this.#fault();
    }
  }

  async #fault(): Promise<void> {
    const { clock, random, network, connections } = this.#stage;
    const forMs = random.below(4000);
    const id = IDS[random.below(IDS.length)] ?? 1;
    switch (random.below(5)) {
      case 0: {
        await this.#stage.crash(id);
        await clock.sleep(forMs);
        await this.#stage.start(id, lists);
        break;
      }
      case 1: {
        const others = IDS.filter((other) => other !== id);
        const cut = network.cut(
          others.flatMap((to) => [
            { from: id, to },
            { from: to, to: id },
          ]),
        );
        await clock.sleep(forMs);
        cut.lift();
        break;
      }
      case 2:
        for (const [connection] of connections) connection.isStalled ||= random.chance(1, 2);
        break;
      default:
        for (const [connection, ends] of connections) {
          if (random.chance(1, 2)) connection.break(ends);
        }
    }
  }
}
