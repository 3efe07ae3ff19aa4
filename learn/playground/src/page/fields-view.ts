/** Shows the fields of the message that has the pointer or the focus, or that was tapped. */

import { byId, make, setVariable } from "@holdfast/dashboard/dom";
import type { Flight } from "../stage/history.ts";
import { cardOf, routeOf } from "../story/messages.ts";
import type { Scene } from "./scene.ts";

/** Between the box and its message, or the edge of the window. */
const GAP_PX = 12;

const box = byId("fields", HTMLElement);
let flights: readonly Flight[] = [];
let owner: Element | undefined;

export function listenToMessages(): void {
  for (const type of ["pointerover", "focusin", "click"]) {
    document.addEventListener(type, ({ target }) => open(messageAt(target)));
  }
  document.addEventListener("keydown", ({ key, target }) => {
    const message = messageAt(target);
    const neighbors = { ArrowLeft: message?.previousSibling, ArrowRight: message?.nextSibling };
    if (key === "Escape") open(undefined);
    const next =
      key === "ArrowLeft" || key === "ArrowRight" ? messageAt(neighbors[key]) : undefined;
    if (next instanceof SVGElement) next.focus();
  });
}

/** Closes the box if its message is no longer drawn. */
export function showFields({ run }: Scene): void {
  const isOtherRun = flights !== run.history.flights;
  flights = run.history.flights;
  if (isOtherRun || owner?.isConnected === false) open(undefined);
}

function messageAt(target: EventTarget | null | undefined): Element | undefined {
  return (target instanceof Element && target.closest("[data-flight]")) || undefined;
}

function open(element: Element | undefined): void {
  const flight = element && flights[Number(element.getAttribute("data-flight"))];
  owner = element;
  box.hidden = flight === undefined;
  if (element === undefined || flight === undefined) return;
  const { name, fields, note } = cardOf(flight);
  const rows = Object.entries(fields).flatMap(([field, value]) => [
    make("dt", {}, field),
    make("dd", {}, `${value}`),
  ]);
  const footer = make("p", { class: "small soft" }, `${routeOf(flight)} ${note}`);
  box.replaceChildren(make("b", {}, name), make("dl", {}, ...rows), footer);
  placeBeside(element.getBoundingClientRect());
}

/** To the left if there is space, so that the logs stay visible; else to the right, or above. */
function placeBeside({ top, left, right }: DOMRect): void {
  const { offsetWidth: width, offsetHeight: height } = box;
  const xMax = innerWidth - width - GAP_PX;
  const beside = [left - GAP_PX - width, right + GAP_PX].find((x) => x >= 0 && x <= xMax);
  const x = beside ?? xMax;
  const y = beside === undefined ? top - height : Math.min(top, innerHeight - height - GAP_PX);
  setVariable(box, "--x", `${x + scrollX}px`);
  setVariable(box, "--y", `${Math.max(0, y) + scrollY}px`);
}
