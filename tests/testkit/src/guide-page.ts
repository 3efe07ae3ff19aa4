/**
 * Reads the programs of a page of the guide, and compares what they print with what the page shows.
 *
 * A `js` or `ts` block whose first line is a comment with a file name is a file that the reader
 * saves. A `console` block has commands after `$ `, each followed by its output. Blocks of `sh` and
 * `ini` have lines without output.
 */

import assert from "node:assert/strict";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import type { TestContext } from "node:test";
import { eventually } from "./eventually.ts";
import { freePorts } from "./free-ports.ts";
import { CLI, INSTALLED } from "./installed.ts";
import { Program } from "./program.ts";
import { tmpDir } from "./tmp-dir.ts";

export type PageStep =
  | { readonly kind: "file"; readonly name: string; readonly code: string }
  | { readonly kind: "commands"; readonly commands: readonly ShownCommand[] }
  | { readonly kind: "lines"; readonly lines: readonly string[] };

export interface ShownCommand {
  readonly command: string;
  readonly shown: string;
}

export const GUIDE_DIR: URL = new URL("../../../../docs/guide/", import.meta.url);

/** The ports that the guide uses. A test replaces them with free ones. */
const PORTS = ["7101", "7102", "7103", "3000", "9101"];
const WARNING = /^holdfast: .*\n/gm;

/** The blocks of a page or of one of its sections, in their order. */
export function stepsOf(page: string, heading = ""): readonly PageStep[] {
  const whole = readFileSync(new URL(page, GUIDE_DIR), "utf8");
  const section = whole.split(/^## /m).find((one) => one.startsWith(`${heading}\n`));
  const text = heading === "" ? whole : (section ?? assert.fail(`${page} lacks "${heading}"`));
  const blocks = text.matchAll(/^```(js|ts|console|sh|ini)\n(.*?)^```$/gms);
  return [...blocks].flatMap(([, language, code = ""]): PageStep[] => {
    if (language === "console") return [{ kind: "commands", commands: commandsIn(code) }];
    if (language === "sh" || language === "ini") {
      return [{ kind: "lines", lines: code.trim().split("\n") }];
    }
    const [, name] = /^\/\/ ([\w.-]+\.\w+)\n/.exec(code) ?? [];
    return name === undefined ? [] : [{ kind: "file", name, code }];
  });
}

/** An empty project of a reader, in which `holdfast` is installed. */
export class ReaderFolder {
  readonly dir: string;
  /** The variables of the reader's terminals. Node's test runner reports as it does in one. */
  readonly variables: NodeJS.ProcessEnv = {
    NODE_TEST_CONTEXT: undefined,
    PORT: undefined,
    HOLDFAST_SECRET: undefined,
    NODE_OPTIONS: "--test-reporter=spec",
  };
  readonly #t: TestContext;
  readonly #ports: readonly number[];

  private constructor(t: TestContext, ports: readonly number[]) {
    this.#t = t;
    this.#ports = ports;
    this.dir = tmpDir(t);
    symlinkSync(join(INSTALLED, "node_modules"), join(this.dir, "node_modules"));
  }

  static async create(t: TestContext): Promise<ReaderFolder> {
    return new ReaderFolder(t, await freePorts(PORTS.length));
  }

  /** Replaces the ports of the guide with those of this folder. */
  withPorts(text: string): string {
    return text.replaceAll(/(?<=:|PORT = )\d{4}\b/g, (port) =>
      String(this.#ports[PORTS.indexOf(port)] ?? port),
    );
  }

  save(name: string, code: string): void {
    writeFileSync(join(this.dir, name), this.withPorts(code));
  }

  /** Saves the state machine of the first page, which the programs of later pages import. */
  saveCounter(): void {
    const steps = stepsOf("start.md", "State of your own");
    const file = steps.find((step) => step.kind === "file") ?? assert.fail();
    this.save(file.name, file.code);
  }

  /** Starts a command as a terminal would, so `stdout` has both streams. */
  start(command: string): Program {
    const local = this.withPorts(command).replace("npx holdfast", `node "${CLI}"`);
    // With `exec`, signals reach the program instead of the shell.
    const script = `exec 2>&1\n${local.replace(/^(\w+=\S+\s+)*/, "$&exec ")}`;
    const env = { ...process.env, ...this.variables };
    return new Program(["sh", "-c", script], { t: this.#t, cwd: this.dir, env });
  }

  /** Runs a command, and checks its output. If that ends with a line `^C`, it is interrupted. */
  async run({ command, shown }: ShownCommand): Promise<void> {
    const program = this.start(command);
    const printed = (): string => withoutOtherWarnings(program.stdout, shown);
    const pattern = shownPattern(this.withPorts(shown).replace(/^\^C\n$/m, "…\n"));
    if (shown.endsWith("^C\n")) {
      const isTooLong = (): boolean => printed().length > 10 * shown.length;
      await eventually(command, () => program.hasExited || isTooLong() || pattern.test(printed()));
      await program.kill("SIGINT");
    }
    await program.ended();
    const problem = `${command} has printed:\n${program.stdout}\nThe page shows:\n${shown}`;
    assert.ok(pattern.test(printed()), problem);
  }
}

/** Matches the output that a page shows. `…` is any text in a line, and alone any lines. */
export function shownPattern(shown: string): RegExp {
  const escaped = shown.replaceAll(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return new RegExp(`^${escaped.replaceAll(/^…\n/gm, "(?:.*\\n)*").replaceAll("…", ".*")}$`);
}

function commandsIn(block: string): readonly ShownCommand[] {
  const found = block.matchAll(/^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)/gm);
  return Array.from(found, ([, command = "", shown = ""]) => ({
    command: command.replaceAll(/\\\n\s*/g, ""),
    shown,
  }));
}

/** On a busy machine, members warn of pauses and late peers. Those lines are not the program's. */
function withoutOtherWarnings(printed: string, shown: string): string {
  const expected = (shown.match(WARNING) ?? []).map(shownPattern);
  return printed.replaceAll(WARNING, (line) =>
    expected.some((one) => one.test(line)) ? line : "",
  );
}
