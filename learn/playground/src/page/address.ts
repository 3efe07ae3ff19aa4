/** Keeps the run in the page's address, and opens the runs of links. */

import { formatLink, parseLink } from "../game/link.ts";
import type { Session } from "./session.ts";

export class Address {
  readonly #version: string;
  readonly #session: Session;
  readonly #tell: (notice: string) => void;

  constructor(version: string, session: Session, tell: (notice: string) => void) {
    this.#version = version;
    this.#session = session;
    this.#tell = tell;
  }

  /** Opens what an address has: a run, `#lesson=3` or nothing. */
  open(url: string): void {
    const text = new URL(url).hash.slice(1);
    const lesson = /^(?:lesson=([1-9]))?$/.exec(text);
    const parsed = parseLink(text);
    this.#tell("");
    if ("link" in parsed) {
      const { version, hash } = parsed.link;
      this.#session.open(parsed.link, (found) => {
        if (found !== hash) this.#tell(this.#difference(version));
      });
      return;
    }
    this.#session.begin(Number(lesson?.[1] ?? 0));
    if (lesson !== null) return;
    this.#tell(`This link can’t be played: ${parsed.problem}. Here is a new run instead.`);
  }

  update(): void {
    const url = this.#url();
    if (url !== location.href) history.replaceState(null, "", url);
  }

  /** Keeps the run in the browser's history before another one begins, so Back returns to it. */
  keep(): void {
    this.update();
    history.pushState(null, "", location.href);
  }

  async copy(): Promise<void> {
    this.update();
    try {
      await navigator.clipboard.writeText(this.#url());
      this.#tell("The link is copied. It replays this run exactly.");
    } catch {
      this.#tell("The browser doesn’t let this page copy. The link is in the address bar.");
    }
  }

  #url(): string {
    const { scene } = this.#session;
    const url = new URL(location.href);
    if (scene !== undefined) url.hash = formatLink(this.#version, scene.run, scene.at);
    return url.href;
  }

  #difference(version: string): string {
    const cause =
      version === this.#version
        ? "It was edited, or made by another build of this page."
        : `It was made by Holdfast ${version}, and this page runs ${this.#version}.`;
    return `The link’s moves give another run here than the one that was shared. ${cause}`;
  }
}
