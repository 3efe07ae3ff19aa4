/**
 * `@holdfast/replica` as programs import it: with the names that release fc882c7 had here, and that
 * have moved to a package above this one. Not compiled, because that would be a cycle of projects.
 * This repository is compiled and packed without this file (`holdfast-repository` in `exports`).
 */

export {
  encodeTraceLine,
  narrateTrace,
  readTrace,
  TRACE_FORMAT,
  TRACE_VERSION,
  TraceFormatError,
  TraceLines,
  TraceRecorder,
  traceProbe,
  WORLD,
} from "@holdfast/trace";
export * from "../dist/src/index.js";
