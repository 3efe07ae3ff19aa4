/**
 * An outbox. A command can't send anything, as every member runs it. So it records a message, and
 * any worker sends it. Each message has its own attempts and pauses, and so delays no other.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type Cluster, machine, NotDone, Unknown } from "holdfast";

export interface Message {
  /** The same in each attempt, so that the receiver can recognize a repetition. */
  readonly id: string;
  readonly body: unknown;
  attempts: number;
  error?: string;
}

/** It should end when the signal fires, because it occupies a part of its worker until then. */
export type Send = (message: Message, signal: AbortSignal) => Promise<void>;

const ATTEMPTS_MAX = 10;
/** An attempt without a result by then has failed: its process may have died. */
const ATTEMPT_MS = 10_000;

type Failure = Required<Pick<Message, "id" | "attempts" | "error">>;

const state = () => ({
  orders: 0,
  due: new Map<string, Message>(),
  sending: new Map<string, Message>(),
  /** They wait for their next attempt, or after the last one for a person. */
  failed: new Map<string, Message>(),
});

export const shop = machine({
  state,
  commands: {
    /** The order and its message are stored together or not at all. */
    order(shop, item: unknown, at) {
      const id = at.uuid();
      shop.due.set(id, { id, body: { order: ++shop.orders, item }, attempts: 0 });
      return id;
    },
    /** Commands run one at a time, so no two workers get the same attempt. */
    take(shop, count: number, at) {
      const messages: Message[] = [];
      for (const [id, message] of shop.due) {
        if (messages.length >= count) break;
        messages.push(message);
        const attempts = ++message.attempts;
        shop.due.delete(id);
        shop.sending.set(id, message);
        const input = { id, attempts, error: "The attempt had no result" };
        at.schedule(id, { afterMs: ATTEMPT_MS, command: "fail", input });
      }
      return messages;
    },
    finish({ due, sending, failed }, id: string, at) {
      for (const messages of [due, sending, failed]) messages.delete(id);
      at.cancel(id);
    },
    fail({ sending, failed }, { id, attempts, error }: Failure, at) {
      const message = sending.get(id);
      // A slow worker may report its failure when another has begun the next attempt.
      if (message === undefined || message.attempts !== attempts) return;
      sending.delete(id);
      failed.set(id, { ...message, error });
      const afterMs = 500 * 2 ** message.attempts;
      if (message.attempts < ATTEMPTS_MAX)
        at.schedule(id, { afterMs, command: "retry", input: id });
      else at.cancel(id);
    },
    retry({ due, failed }, id: string) {
      const message = failed.get(id);
      if (message !== undefined) due.set(id, message);
      return failed.delete(id);
    },
  },
  queries: {
    hasWork: ({ due }) => due.size > 0,
    failed: ({ failed }) => [...failed.values()],
  },
});

/** Sends up to `concurrency` messages at once, until `close`. Run it in any number of processes. */
export async function runWorker(
  cluster: Cluster<typeof shop>,
  send: Send,
  concurrency = 16,
): Promise<void> {
  const sending = new Set<Promise<unknown>>();
  const attempt = async (message: Message): Promise<void> => {
    const { id, attempts } = message;
    try {
      await send(message, AbortSignal.timeout(ATTEMPT_MS / 2));
    } catch (error) {
      return cluster.do.fail({ id, attempts, error: String(error).slice(0, 200) });
    }
    await cluster.do.finish(id);
  };
  const drain = async (): Promise<void> => {
    for (;;) {
      if (sending.size >= concurrency) await Promise.race(sending);
      const messages = await cluster.do.take(concurrency - sending.size);
      if (messages.length === 0) return;
      for (const message of messages) {
        // If a result can't be recorded, the timer of the attempt brings the message back.
        const done: Promise<unknown> = attempt(message)
          .catch(console.error)
          .finally(() => sending.delete(done));
        sending.add(done);
      }
    }
  };
  for (;;) {
    try {
      for await (const hasWork of cluster.watch.hasWork()) if (hasWork) await drain();
      return;
    } catch (error) {
      if (error instanceof NotDone && error.reason === "closed") return;
      if (!isOutage(error)) throw error;
      await sleep(1000 + 1000 * Math.random());
    }
  }
}

function isOutage(error: unknown): boolean {
  return error instanceof Unknown || (error instanceof NotDone && error.reason !== "failed");
}
