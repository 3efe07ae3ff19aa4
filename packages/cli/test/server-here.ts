/** Like `holdfast serve`, in the process of the test, where a start costs almost nothing. */

import type { TestContext } from "node:test";
import { openServerInternally, type RunningServer } from "@holdfast/server";
import { type Exit, killAfter, type Running } from "@holdfast/testkit";
import { lineOf } from "../src/program/cli-error.ts";
import { parseArguments } from "../src/program/flags.ts";
import { loadMachine } from "../src/serve/machine-file.ts";
import { SERVE_FLAGS, serveOptions } from "../src/serve/serve-options.ts";

/** `args` begin with `serve`. */
export function serveHere(t: TestContext, args: readonly string[]): Running {
  return new ServerHere(t, args);
}

class ServerHere implements Running {
  readonly exited: Promise<Exit>;
  hasExited = false;
  stdout = "";
  stderr = "";
  #end: (reason: NodeJS.Signals | Error) => void = () => {};

  constructor(t: TestContext, args: readonly string[]) {
    this.exited = this.#run(args.slice(1))
      .then(() => 0)
      .catch((error: unknown) => {
        this.stderr = lineOf(error);
        return 1;
      })
      .then((code) => {
        this.hasExited = true;
        return { code, signal: null };
      });
    killAfter(t, this);
  }

  /** With `SIGKILL`, its peers lose it without a word. It still closes its files. */
  kill(signal: NodeJS.Signals = "SIGKILL"): Promise<Exit> {
    this.#end(signal);
    return this.exited;
  }

  async #run(args: string[]): Promise<void> {
    const ended = new Promise<NodeJS.Signals | Error>((resolve) => {
      this.#end = resolve;
    });
    const server = await this.#open(args);
    this.stdout += `listens for clients on http://${server.address}\n`;
    const reason = await ended;
    if (reason === "SIGKILL") server.setCutOff(true);
    await server.close();
    if (typeof reason !== "string") throw reason;
  }

  async #open(args: string[]): Promise<RunningServer> {
    const { settings } = parseArguments("holdfast serve", SERVE_FLAGS, args);
    const { server, machineFile: machine } = serveOptions(settings);
    const print = (_fields: object, text: string): void => {
      this.stdout += `${text}\n`;
    };
    return await openServerInternally({
      ...server,
      ...(machine !== undefined && { machine: await loadMachine(machine) }),
      log: { debug() {}, info: print, warn: print, error: print },
      onFailure: this.#end,
    });
  }
}
