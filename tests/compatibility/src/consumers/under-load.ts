/** Kills the leader while clients write. */

import { setTimeout as sleep } from "node:timers/promises";
import type { Scene } from "./scene.ts";
import type { Servers } from "./servers.ts";

const WRITERS = 4;
/** Before the leader is killed, and again before it returns. */
const WRITES = 100;

/** `write` resolves with undefined if it has failed. Resolves with its other results, in order. */
export async function loseLeaderUnderLoad(
  { processes }: Scene,
  servers: Servers,
  write: (nth: number) => Promise<string | undefined>,
): Promise<readonly string[]> {
  const acknowledged: string[] = [];
  let nth = 0;
  let isWriting = true;
  const writers = Array.from({ length: WRITERS }, async () => {
    while (isWriting) {
      const result = await write(nth++);
      if (result !== undefined) acknowledged.push(result);
      await sleep(20);
    }
  });
  const goesOn = (): Promise<void> => {
    const wanted = acknowledged.length + WRITES;
    return processes.until("writes go on", () => acknowledged.length >= wanted);
  };
  try {
    await goesOn();
    await servers.withoutLeader(goesOn);
  } finally {
    isWriting = false;
    await Promise.all(writers);
  }
  return acknowledged;
}
