/** The servers in front of a member. They are closed before it, so that requests can finish. */

import { NotDone } from "@holdfast/library";

type Close = () => Promise<void>;

export class Fronts {
  readonly #open = new Set<Close>();
  #isClosed = false;

  /**
   * Resolves with what closes this server alone. If the member is closed, closes the server and
   * rejects with `NotDone`.
   */
  async add(close: Close): Promise<Close> {
    let closing: Promise<void> | undefined;
    const once: Close = () => {
      closing ??= close().finally(() => this.#open.delete(once));
      return closing;
    };
    this.#open.add(once);
    if (!this.#isClosed) return once;
    await once();
    throw new NotDone("closed", "The member is closed: open it again");
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(Array.from(this.#open, (close) => close()));
  }
}
