/** What etcd's methods need of the platform, besides the member. The simulator has its own. */

import type { Clock, Timer } from "@holdfast/replica";

export interface Host {
  /** The memory for the keys and values of all responses that are being sent. Default 128 MiB. */
  readonly responsesBytesMax?: number;
  /** The wall clock, in ms. */
  date(): number;
  /** Resolves once everything that has arrived from peers by now is handled. */
  arrivals(): Promise<void>;
  /** Unpredictable ones. */
  randomBytes(count: number): Buffer;
  sha256(): Hasher;
  /** With SHA-256. */
  hmac(key: string | Uint8Array, data: string | Uint8Array): Buffer;
  /** Runs outside the main thread. `bytes` is the length of the result. */
  scrypt(password: string, salt: Uint8Array, bytes: number): Promise<Buffer>;
  /** Takes as long wherever they differ. Both must have the same length. */
  timingSafeEqual(a: Uint8Array, b: Uint8Array): boolean;
}

interface Hasher {
  update(bytes: Uint8Array): unknown;
  digest(): Uint8Array;
}

/** Calls `run` after each period, until the timer is canceled. */
export function setRepeating(
  clock: Pick<Clock, "setTimer">,
  periodMs: number,
  run: () => void,
): Timer {
  const tick = (): void => {
    timer = clock.setTimer(periodMs, tick);
    run();
  };
  let timer = clock.setTimer(periodMs, tick);
  return { cancel: () => timer.cancel() };
}
