/**
 * Loaded before Node's test runner. The runner follows each promise to know which test an uncaught
 * error belongs to, which takes up to two thirds of the time of a simulated cluster. Here it only
 * hears of tests and suites. An uncaught error then ends the process, and the file fails.
 */

import asyncHooks, { type AsyncResourceOptions, type HookCallbacks } from "node:async_hooks";
import { progressNotes } from "./test-progress.ts";

type Init = NonNullable<HookCallbacks["init"]>;

const inits: Init[] = [];
const note = progressNotes();

class ReportedResource extends asyncHooks.AsyncResource {
  constructor(type: string, options?: number | AsyncResourceOptions) {
    super(type, options);
    for (const init of inits) init(this.asyncId(), type, this.triggerAsyncId(), this);
    if (type === "Test") this.#noteRuns();
  }

  /**
   * Node's test runner calls each test and hook through `runInAsyncScope`. From Node 24 on, its
   * subclass overrides that method without calling ours, so the instance gets the wrapper.
   */
  #noteRuns(): void {
    const runInAsyncScope = this.runInAsyncScope.bind(this);
    this.runInAsyncScope = (run, thisArg, ...args) => {
      if ("name" in this) note(String(this.name));
      return runInAsyncScope(run, thisArg, ...args);
    };
  }
}

asyncHooks.AsyncResource = ReportedResource;
asyncHooks.createHook = ({ init }) => {
  const hook = {
    enable: () => {
      if (init !== undefined) inits.push(init);
      return hook;
    },
    disable: () => hook,
  };
  return hook;
};
