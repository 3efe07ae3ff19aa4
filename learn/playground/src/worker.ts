/** The program of a worker: it answers each request with the history of that run. */

import type { History } from "./stage/history.ts";
import { Player, type Request } from "./stage/player.ts";

export type Reply = { readonly history: History } | { readonly error: string };

const player = new Player();

addEventListener("message", ({ data }: MessageEvent<Request>) => {
  const reply = (message: Reply): void => postMessage(message);
  player.play(data).then(
    (history) => reply({ history }),
    (error: unknown) => reply({ error: String(error) }),
  );
});
