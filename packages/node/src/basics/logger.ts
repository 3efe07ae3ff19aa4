/** Passes a line to the user's logger, in the form that this kind of logger expects. */

import { contexts } from "../system/contexts.ts";
import { framesOf, oneLine } from "./plain-text.ts";
import { writeStandardError } from "./standard-error.ts";

/**
 * A logger whose methods take fields for programs, then text for people. Pino, bunyan, consola and
 * `console` fit as they are, and winston is recognized. The fields are `node`, its id, `event`,
 * what happened, and sometimes `term` or the `code` of a condition. The text has no control
 * characters, and no line breaks except before the frames of a stack.
 */
export interface Logger {
  debug(fields: object, text: string): void;
  info(fields: object, text: string): void;
  warn(fields: object, text: string): void;
  error(fields: object, text: string): void;
}

/**
 * A logger that has `log` in place of `info`, as in NestJS. Its methods get only the text. Their
 * signatures are left open, so that TypeScript still infers the parameters of an inline `Logger`.
 */
interface TextLogger {
  readonly debug?: object | undefined;
  readonly info?: undefined;
  readonly log: object;
  readonly warn: object;
  readonly error: object;
}

export type AnyLogger = Logger | TextLogger;
export type Level = keyof Logger;

export function isLogger(given: unknown): boolean {
  const logger = Object(given);
  const { debug, info, log, error } = logger;
  const warn = logger[isWinston(logger) ? winstonLevel(logger, "warn") : "warn"];
  const methods = info === undefined ? [log, warn, error] : [debug, info, warn, error];
  return methods.every((method) => typeof method === "function");
}

/** Gives a logger one line of plain text, followed by the frames of what was thrown. */
export function writeLog(
  log: AnyLogger,
  level: Level,
  fields: object,
  text: string,
  thrown?: unknown,
): void {
  const message = oneLine(text) + framesOf(thrown);
  contexts.detach(() => {
    // NestJS would take a second argument for the name of the logger, or print it as another line.
    if (log.info === undefined) Object(log)[level === "info" ? "log" : level]?.(message);
    // After a text, winston would drop the fields if the text contained a placeholder such as %s.
    else if (isWinston(log)) Object(log)[winstonLevel(log, level)]({ message, ...fields });
    else log[level](fields, message);
  });
}

type RoutineLog = (event: string, text: string) => void;

/** For `Platform`. Routine lines are too many for `events()`, so only the logger gets them. */
export function routineLog(log: AnyLogger, fields: object): Record<"debug" | "info", RoutineLog> {
  const write = (level: "debug" | "info", event: string, text: string): void => {
    try {
      writeLog(log, level, { event, ...fields }, text);
    } catch {
      // The user's logger has failed, and there is no other.
    }
  };
  return { debug: write.bind(undefined, "debug"), info: write.bind(undefined, "info") };
}

/** Writes warnings and errors to standard error. For programs without a logger. */
export function standardErrorLog(): Logger {
  const print = (fields: object, text: string): void => {
    const whose = "node" in fields ? `member ${fields.node}: ` : "";
    writeStandardError(`holdfast: ${whose}${text}\n`);
  };
  return { debug: () => {}, info: () => {}, warn: print, error: print };
}

/** The levels of syslog have `warning` in place of `warn`. */
function winstonLevel(log: Logger, level: Level): string {
  return level === "warn" && typeof log.warn !== "function" ? "warning" : level;
}

/** This fits winston's loggers, their children, and the module itself. */
function isWinston(log: Logger): boolean {
  return "transports" in log && "startTimer" in log;
}
