/** Turns the responses that a method sends into ones that its caller asks for. */

import type { Call } from "./call.ts";
import type { Send } from "./method.ts";

/** After each response, the method waits until the next one is asked for, or the call is over. */
export async function* pulled<R>(
  call: Call,
  serve: (send: Send<R>) => Promise<void>,
): AsyncGenerator<R, void> {
  const sent: R[] = [];
  let isOver = false;
  let wakeCaller = (): void => {};
  let wakeMethod = (): void => {};
  call.signal.addEventListener("abort", () => wakeMethod());
  const served = serve((response) => {
    sent.push(response);
    wakeCaller();
    return new Promise((resolve) => {
      wakeMethod = resolve;
    });
  });
  const end = (): void => {
    isOver = true;
    wakeCaller();
  };
  served.then(end, end);
  while (sent.length > 0 || !isOver) {
    if (sent.length > 0) {
      yield sent.shift() as R;
      wakeMethod();
    } else {
      await new Promise<void>((resolve) => {
        wakeCaller = resolve;
      });
    }
  }
  await served;
}
