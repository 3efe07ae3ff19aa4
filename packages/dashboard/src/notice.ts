/** Shows the answer to an action for a while, so that no answer outlives what it is about. */

import { byId, setText } from "./dom.ts";

const NOTICE_MS = 10_000;

/** It is fixed at the bottom of the window, so it is in sight wherever the button was. */
const notice = byId("notice", HTMLElement);
const timers = new Map<HTMLElement, ReturnType<typeof setTimeout>>();

/** Replaces the last answer. A dialog covers the usual place, and so brings its own. */
export function tell(text: string, place: HTMLElement = notice): void {
  setText(place, text);
  clearTimeout(timers.get(place));
  timers.set(
    place,
    setTimeout(() => setText(place, ""), NOTICE_MS),
  );
}
