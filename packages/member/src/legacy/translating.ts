/** Lets a member start on the directory of a server of release fc882c7. */

import type { Translator } from "@holdfast/replica/internal";

/** Makes `machine` a `TranslatingMachine`. */
export function translating<M extends object>(machine: M): M {
  const loadTranslator = async (): Promise<Translator> =>
    (await import("./server-data.ts")).SERVER_DATA;
  return Object.assign(machine, { loadTranslator });
}
