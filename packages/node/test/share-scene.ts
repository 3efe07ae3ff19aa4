/** Workers, for the tests of `share`. */

import type { TestContext } from "node:test";
import {
  eventually,
  installedUrl,
  nodeEval,
  Program,
  tmpDir,
  WAIT_MAX_MS,
} from "@holdfast/testkit";
import { type Logger, type OpenOptions, share } from "holdfast";

export const PATIENT: { readonly timeoutMs: number } = { timeoutMs: WAIT_MAX_MS };
export const NO_LOG: Logger = { debug() {}, info() {}, warn() {}, error() {} };

type Worker<C extends object, Q extends object> = Awaited<ReturnType<typeof share<object, C, Q>>>;

export class SharedDirectory {
  readonly dir: string;
  /** The names of the workers that have run the member, in that order. */
  readonly hosts: string[] = [];
  /** What the clients have logged about members that they can't reach. */
  readonly warnings: string[] = [];
  /** What `onFailure` has got, by worker. */
  readonly failures: Map<string, Error> = new Map();
  readonly #t: TestContext;

  constructor(t: TestContext) {
    this.#t = t;
    this.dir = tmpDir(t);
  }

  async start<S extends object, C extends object, Q extends object>(
    name: string,
    options: Partial<OpenOptions<S, C, Q>> = {},
  ): Promise<Worker<C, Q>> {
    const debug = (fields: object): void => {
      if (Object(fields).event === "started") this.hosts.push(name);
    };
    const warn = (_: object, text: string): void => {
      if (text.startsWith("client: can't")) this.warnings.push(text);
    };
    const worker = await share({
      dir: this.dir,
      log: { ...NO_LOG, debug, warn },
      onFailure: (error) => void this.failures.set(name, error),
      ...options,
    });
    this.#t.after(() => worker.close());
    return worker;
  }

  untilHost(name: string): Promise<void> {
    return eventually(`${name} runs the member`, () => this.hosts.at(-1) === name);
  }
}

interface Start {
  /** The command that runs Node. */
  readonly before?: readonly string[];
  /** Code that runs before the import of Holdfast, after that import, and after `share`. */
  readonly first?: string;
  readonly loaded?: string;
  readonly rest?: string;
}

/** Resolves once a worker in a process of its own has started. It has the variable `cluster`. */
export async function startWorker(
  t: TestContext,
  options: object,
  start: Start = {},
): Promise<Program> {
  const { before = [], first = "", loaded = "", rest = "" } = start;
  const code = `${first}
    const { share } = await import(process.argv[1]);
    ${loaded}
    const cluster = await share(JSON.parse(process.argv[2]));
    console.log("started");
    ${rest}`;
  const command = nodeEval(code, installedUrl("holdfast"), JSON.stringify(options));
  const program = new Program([...before, ...command], { t });
  await program.prints(/started/);
  return program;
}
