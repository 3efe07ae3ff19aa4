/** The live page: receives the state of the cluster, shows it, and reacts to the user. */

import { readStyles } from "./canvas.ts";
import { chartElements, drawCharts, secondAt } from "./charts.ts";
import { observe } from "./cluster.ts";
import { showData } from "./data-section.ts";
import { byId, setVariable } from "./dom.ts";
import { showEvents } from "./events-view.ts";
import { Glides } from "./glide.ts";
import { judge } from "./judge.ts";
import { connect } from "./live.ts";
import { showLosses } from "./losses-view.ts";
import { tell } from "./notice.ts";
import { perform } from "./requests.ts";
import { controlsOf, currentRows, showRows } from "./rows-view.ts";
import { showSpeed } from "./speed-view.ts";
import { addEvent, initialState, type PageState } from "./state.ts";
import { aimStrips, drawStrips, entryAt, fitSpan, showLegend } from "./strips.ts";
import type { Step, Verdict } from "./verdict.ts";
import { showCounters, showVerdict } from "./verdict-view.ts";
import { firstTab, followWork } from "./work.ts";

/** Views arrive about five times a second. */
const SILENT_MS = 2500;
/** A busy machine may take longer for the first one. */
const FIRST_MS = 10_000;
const CHECK_MS = 500;
/** The logs move at 30 frames a second at most, the slower charts at 5. */
const STRIPS_MS = 30;
const CHARTS_MS = 200;
/** With reduced motion the page draws one step a second. */
const STILL_STEP_MS = 1000;
/** How soon it notices the pointer then. */
const STILL_CHECK_MS = 150;

const state: PageState = initialState();
const reducedMotion = matchMedia("(prefers-reduced-motion: reduce)");
const glides = new Glides(() => reducedMotion.matches);
let span: number | undefined;
let verdict: Verdict = judge(state);

function show(): void {
  const { cluster, events, problems, totals, isSilent, heardAt } = state;
  const silentMs = performance.now() - heardAt;
  verdict = judge({ cluster, events, problems, totals, ...(isSilent && { silentMs }) });
  const { classList } = document.body;
  classList.toggle("loading", cluster === undefined);
  classList.toggle("production", cluster?.hasControls === false);
  classList.toggle("silent", isSilent);
  showVerdict(verdict);
  showCounters(state);
  showRows(state);
  showEvents(events);
  showSpeed(state);
}

async function act(step: Step): Promise<void> {
  const text = await perform(step);
  if (text !== undefined) tell(text);
}

function receive(): void {
  connect({
    onView(view) {
      const now = performance.now();
      state.cluster = observe(view, state.cluster);
      state.heardAt = now;
      state.isSilent = false;
      span = fitSpan(state.cluster, span);
      aimStrips(state.cluster, span, glides, now);
      showLegend(state.cluster, span);
      show();
    },
    onEvent(event) {
      state.events = addEvent(state.events, event);
    },
  });
  setInterval(() => {
    const limitMs = state.cluster === undefined ? FIRST_MS : SILENT_MS;
    if (performance.now() - state.heardAt < limitMs) return;
    state.isSilent = true;
    show();
  }, CHECK_MS);
}

function listenToButtons(): void {
  // A double click would undo what the first one did.
  byId("next", HTMLButtonElement).addEventListener("click", ({ detail }) => {
    if (verdict.step !== undefined && detail < 2) void act(verdict.step);
  });
  byId("test", HTMLButtonElement).addEventListener("click", () => {
    const action = state.cluster?.test?.isRunning ? "stop" : "start";
    void act({ kind: "test", action, label: "" });
  });
  byId("rows", HTMLElement).addEventListener("click", ({ target, detail }) => {
    const rows = currentRows();
    const k = rows.findIndex(({ buttons }) => buttons.some((button) => button === target));
    const server = state.cluster?.servers[k];
    const control =
      server && controlsOf(server)[rows[k]?.buttons.indexOf(target as HTMLButtonElement) ?? -1];
    if (control && detail < 2)
      void act({ kind: "server", id: server.id, action: control.action, label: control.label });
  });
}

function listenToPointer(): void {
  const rows = byId("rows", HTMLElement);
  rows.addEventListener("pointermove", ({ target, offsetX }) => {
    const isStrip = target instanceof HTMLCanvasElement && state.cluster !== undefined;
    state.pointedEntry =
      isStrip && state.cluster
        ? entryAt(state.cluster, span ?? 1, offsetX, target.clientWidth)
        : undefined;
  });
  rows.addEventListener("pointerleave", () => {
    state.pointedEntry = undefined;
  });
  for (const chart of chartElements) {
    chart.addEventListener("pointermove", ({ offsetX }) => {
      state.pointedSecond = secondAt(state, offsetX, chart.clientWidth);
      showSpeed(state);
    });
    chart.addEventListener("pointerleave", () => {
      state.pointedSecond = undefined;
      showSpeed(state);
    });
  }
}

let stripsAt = Number.NEGATIVE_INFINITY;
let chartsAt = Number.NEGATIVE_INFINITY;

function draw(now: number): void {
  const { pointedEntry, pointedSecond } = state;
  const isStill = reducedMotion.matches && (pointedEntry ?? pointedSecond) === undefined;
  // A requested frame keeps the browser's renderer busy, even if nothing is drawn in it.
  if (isStill) setTimeout(() => requestAnimationFrame(draw), STILL_CHECK_MS);
  else requestAnimationFrame(draw);
  if (now - stripsAt >= (isStill ? STILL_STEP_MS : STRIPS_MS)) {
    stripsAt = now;
    drawStrips(state, glides, now);
  }
  if (now - chartsAt >= (isStill ? STILL_STEP_MS : CHARTS_MS) || pointedSecond !== undefined) {
    chartsAt = now;
    drawCharts(state, now);
  }
}

readStyles();
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", readStyles);
show();
listenToButtons();
listenToPointer();
receive();
const begin = showData(
  () => !state.isSilent,
  () => (state.cluster?.test?.acknowledged ?? 0) > 0,
);
followWork(
  () => !state.isSilent,
  (store) => {
    // A lost lease is in the past, and the headline says how the cluster is now.
    state.problems = store?.problems?.filter((one) => one.state !== "lost") ?? [];
    state.totals = store?.schedules.totals;
    if (store?.schedules) setVariable(document.body, "--jobs", String(store.schedules.count));
    showLosses(store?.problems ?? []);
    if (store !== undefined) begin(firstTab(store));
    document.body.classList.remove("asking");
  },
);
requestAnimationFrame(draw);
