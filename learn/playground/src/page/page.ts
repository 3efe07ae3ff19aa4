/** The program of the page: it connects buttons and keys to the session, and draws its scene. */

import { byId, setAttribute, setText } from "@holdfast/dashboard/dom";
import { Game } from "../game/game.ts";
import type { Workers } from "../game/workers.ts";
import { advise, type Command } from "../story/advice.ts";
import { Address } from "./address.ts";
import { workerEngine } from "./engine.ts";
import { listenToMessages, showFields } from "./fields-view.ts";
import { showFigure } from "./figure-view.ts";
import { showLists, text } from "./lists-view.ts";
import { actionOf, shortcutOf, showRows } from "./rows-view.ts";
import { RulesView } from "./rules-view.ts";
import type { Scene } from "./scene.ts";
import { Session } from "./session.ts";
import { isStill, showTime, slider } from "./time-view.ts";
import { choose, showTop } from "./top-view.ts";

/** What the build puts into the page. */
export interface PageData {
  readonly version: string;
  readonly workers: Workers;
}

/** After this long without a change, the visitor has come to rest. */
const REST_MS = 200;

const { version, workers }: PageData = JSON.parse(byId("data", HTMLScriptElement).text);
const shortcuts = byId("shortcuts", HTMLDialogElement);
const tell = (notice: string): void => setText(byId("notice", HTMLElement), notice);
const session = new Session(new Game(workerEngine(workers)), { isStill, changed, tell });
const address = new Address(version, session, tell);
const rules = new RulesView(workers.patches, carryOut);

let isFrameDue = false;
let rest: ReturnType<typeof setTimeout> | undefined;
let drawn: Scene | undefined;

/** By the id of a button. */
const BUTTONS: Readonly<Record<string, () => void>> = {
  next() {
    const { scene } = session;
    if (session.isBusy) session.skip();
    else if (scene !== undefined) carryOut(advise(scene.run, scene.at).command);
  },
  play: () => (session.scene?.isPlaying ? session.pause() : carryOut({ kind: "play" })),
  back: () => session.step(-1),
  forth: () => session.step(1),
  restart() {
    carryOut({ kind: "begin", lesson: session.scene?.run.lesson ?? 0 });
    tell("This is a new run. To undo that, go back in your browser.");
  },
  copy: () => carryOut({ kind: "copy-link" }),
  help: () => shortcuts.showModal(),
};
const KEYS: Readonly<Record<string, string>> = {
  n: "next",
  p: "play",
  ",": "back",
  ".": "forth",
  "?": "help",
};
const ARROWS: Readonly<Record<string, string>> = {
  ArrowLeft: "back",
  ArrowDown: "back",
  ArrowRight: "forth",
  ArrowUp: "forth",
};

function carryOut(command: Command): void {
  if (command.kind === "move") session.move(command.action);
  else if (command.kind === "switch-off") session.switchOff(command.off);
  else if (command.kind === "follow") session.follow();
  else if (command.kind === "resume") session.resume();
  else if (command.kind === "branch") session.branch();
  else if (command.kind === "play") session.play();
  else if (command.kind === "begin") {
    address.keep();
    session.begin(command.lesson);
    byId("next", HTMLButtonElement).focus({ preventScroll: true });
    scrollTo(0, 0);
  } else void address.copy();
}

function changed(): void {
  setAttribute(byId("words", HTMLElement), "aria-busy", "true");
  requestFrame();
}

function requestFrame(): void {
  if (!isFrameDue) requestAnimationFrame(draw);
  isFrameDue = true;
}

function draw(now: number): void {
  session.tick(now);
  isFrameDue = false;
  const { scene, isBusy } = session;
  if (scene === undefined) return;
  document.body.classList.remove("loading");
  showTop(scene);
  showRows(scene);
  const isGliding = showTime(scene, now);
  showLists(scene);
  showFigure(scene);
  showFields(scene);
  rules.show(scene.run);
  // Screen readers wait for the verdict at the end of a stretch.
  setAttribute(byId("words", HTMLElement), "aria-busy", String(isBusy));
  if (scene.isPlaying || isGliding) requestFrame();
  if (scene === drawn) return;
  drawn = scene;
  clearTimeout(rest);
  // Browsers limit how often a page may change its address.
  rest = setTimeout(onRest, REST_MS);
}

function onRest(): void {
  address.update();
  const { scene } = session;
  if (scene !== undefined && !scene.isPlaying && scene.at < scene.run.history.end)
    session.prepare();
}

function onClick({ target }: MouseEvent): void {
  const button = target instanceof Element ? target.closest("button") : null;
  tell("");
  if (button === null) return;
  const action = actionOf(button);
  const { at, choice } = button.dataset;
  if (action !== undefined) carryOut({ kind: "move", action });
  else if (at !== undefined) session.seek(Number(at));
  else if (choice !== undefined) predict(Number(choice));
  else BUTTONS[button.id]?.();
}

/** A choice also makes the move that it is about. Its button goes away, so the focus moves on. */
function predict(choice: number): void {
  if (session.isBusy) return;
  choose(choice);
  const next = byId("next", HTMLButtonElement);
  next.focus({ preventScroll: true });
  next.click();
}

function onKey(event: KeyboardEvent): void {
  const { key, target } = event;
  if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector("dialog[open]"))
    return;
  const id = KEYS[key] ?? (target === slider ? ARROWS[key] : undefined);
  const action = id === undefined ? shortcutOf(key) : BUTTONS[id];
  if (action === undefined) return;
  event.preventDefault();
  tell("");
  action();
}

function start(): void {
  document.addEventListener("click", onClick);
  document.addEventListener("keydown", onKey);
  slider.addEventListener("input", () => {
    const axis = session.scene?.axis;
    if (axis !== undefined) session.seek(axis.timeAt(slider.valueAsNumber * axis.length));
  });
  listenToMessages();
  text.addEventListener("toggle", changed);
  addEventListener("resize", changed);
  // The event comes late: `update` may have replaced the address by then.
  addEventListener("hashchange", ({ newURL }) => address.open(newURL));
  address.open(location.href);
}

// Without these, the replicas would catch the error and play another run.
const isSupported = "findLast" in Array.prototype && "toSorted" in Array.prototype;
const state = isSupported
  ? "Starting three members."
  : "This browser is too old. Please update it.";
setText(byId("reason", HTMLElement), state);
if (isSupported) start();
