/** The same watch on an etcd and on a store: both must report the same events in the same order. */

import type { Store, Watch } from "@holdfast/kv";
import { EVENT } from "@holdfast/kv/internal";
import type { Etcd, Messages } from "./etcd.ts";
import { callOf, type Request, toBase64 } from "./gateway-request.ts";
import { comparable } from "./gateway-response.ts";

/** Generous, as the machine may be busy. */
const WAIT_MS_MAX = 30_000;

export type OpenWatch = Extract<Request, { readonly kind: "watch" }>;

interface Message {
  readonly events?: readonly unknown[];
  readonly canceled?: boolean;
  readonly compact_revision?: string;
}

export class WatchPair {
  readonly request: OpenWatch;
  /** What both have reported, in the format of the JSON gateway. */
  readonly store: unknown[];
  readonly etcd: unknown[];
  readonly #compared: Pick<Store, "compactedRevision">;
  readonly #watch: Watch;
  readonly #messages: Messages;
  #isCanceled = false;

  private constructor(
    request: OpenWatch,
    store: Pick<Store, "watch" | "revision" | "compactedRevision">,
    messages: Messages,
    created: unknown,
  ) {
    this.request = request;
    this.store = [{ header: { revision: `${store.revision}` }, created: true }];
    this.etcd = [created];
    this.#compared = store;
    this.#watch = store.watch(request, () => {});
    this.#messages = messages;
  }

  static async open(
    request: OpenWatch,
    store: Pick<Store, "watch" | "revision" | "compactedRevision">,
    etcd: Pick<Etcd, "open">,
  ): Promise<WatchPair> {
    const messages = await etcd.open(callOf(request));
    return new WatchPair(request, store, messages, comparable(await messages.next()));
  }

  /**
   * Waits until etcd has reported as much as the store. This must happen after each request: a
   * compaction would cancel a watch that is late.
   */
  async catchUp(): Promise<void> {
    this.#readStore();
    const timer = setTimeout(() => this.#messages.close(), WAIT_MS_MAX);
    while (this.etcd.length < this.store.length) {
      const message = (await this.#messages.next()) as object | undefined;
      if (message === undefined) break;
      const { events = [], canceled, compact_revision } = comparable(message) as Message;
      this.etcd.push(...events);
      if (canceled === true) this.etcd.push({ canceled, compact_revision });
    }
    clearTimeout(timer);
  }

  close(): void {
    this.#watch.close();
    this.#messages.close();
  }

  #readStore(): void {
    for (let hasMore = !this.#isCanceled; hasMore; ) {
      const batch = this.#watch.read();
      if ("error" in batch) {
        this.#isCanceled = true;
        const revision = `${this.#compared.compactedRevision}`;
        this.store.push({ canceled: true, compact_revision: revision });
        return;
      }
      for (const event of batch.events) this.store.push(EVENT.toJson(event, toBase64));
      hasMore = batch.hasMore;
    }
  }
}
