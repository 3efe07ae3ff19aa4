/**
 * An outbox. A command can't send anything, as every member runs it. So it records a message, and
 * the leader sends it. Each message has its own attempts and pauses, and so delays no other.
 */

import { type Cluster, type Lease, machine } from "holdfast";

export interface Message {
  /** The same in each attempt, so that the receiver can recognize a repetition. */
  readonly id: string;
  readonly body: unknown;
  attempts: number;
  error?: string;
}

export type Send = (message: Message, signal: AbortSignal) => Promise<void>;

const SENDING_MAX = 16;
const ATTEMPTS_MAX = 10;
/** An attempt without a result by then has failed: its process may have died. */
export const ATTEMPT_MS = 10_000;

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
    take(shop, _: undefined, at) {
      const messages = nextMessages(shop);
      for (const message of messages) {
        const { id } = message;
        message.attempts++;
        shop.due.delete(id);
        shop.sending.set(id, message);
        const input = { id, error: "The attempt had no result" };
        at.schedule(id, { afterMs: ATTEMPT_MS, command: "fail", input });
      }
      return messages;
    },
    finish({ due, sending, failed }, id: string, at) {
      for (const messages of [due, sending, failed]) messages.delete(id);
      at.cancel(id);
    },
    fail({ sending, failed }, { id, error }: { id: string; error: string }, at) {
      const message = sending.get(id);
      if (message === undefined) return;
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
    next: nextMessages,
    failed: ({ failed }) => [...failed.values()],
  },
});

/** Sends the messages whenever this process leads, until `close`. */
export function runOutbox(cluster: Cluster<typeof shop>, send: Send): Promise<void> {
  const attempt = async (message: Message, signal: AbortSignal): Promise<void> => {
    const { id } = message;
    await send(message, signal).then(
      () => cluster.do.finish(id),
      (error) => cluster.do.fail({ id, error: String(error).slice(0, 200) }),
    );
  };
  const task = async (lease: Lease): Promise<void> => {
    const leader = cluster.with({ lease });
    for await (const next of leader.watch.next()) {
      if (next.length === 0) continue;
      // If a result can't be recorded, the timer of the attempt brings the message back.
      for (const message of await leader.do.take()) {
        attempt(message, lease.signal).catch(console.error);
      }
    }
  };
  return cluster.lead("outbox", task, { retryMs: 1000 });
}

function nextMessages({ due, sending }: ReturnType<typeof state>): Message[] {
  const messages: Message[] = [];
  for (const message of due.values()) {
    if (sending.size + messages.length >= SENDING_MAX) break;
    messages.push(message);
  }
  return messages;
}
