/** The types of `index.js`. */

export {
  /** @deprecated Import it from `@holdfast/trace`. */
  encodeTraceLine,
  /** @deprecated Import it from `@holdfast/trace`. */
  type NodeAction,
  /** @deprecated Import it from `@holdfast/trace`. */
  narrateTrace,
  /** @deprecated Import it from `@holdfast/trace`. */
  type Recording,
  /** @deprecated Import it from `@holdfast/trace`. */
  readTrace,
  /** @deprecated Import it from `@holdfast/trace`. */
  TRACE_FORMAT,
  /** @deprecated Import it from `@holdfast/trace`. */
  TRACE_VERSION,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceEvent,
  /** @deprecated Import it from `@holdfast/trace`. */
  TraceFormatError,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceHeader,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceKind,
  /** @deprecated Import it from `@holdfast/trace`. */
  TraceLines,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceMessage,
  /** @deprecated Use `TraceOutput` of `@holdfast/trace`. */
  type TraceOutput as TraceOutlet,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TracePlace,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceProbe,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceProbeOptions,
  /** @deprecated Import it from `@holdfast/trace`. */
  TraceRecorder,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceRun,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceSink,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceStamp,
  /** @deprecated Use `TraceStatus` of `@holdfast/trace`. */
  type TraceStatus as TraceStanding,
  /** @deprecated Import it from `@holdfast/trace`. */
  type TraceWrite,
  /** @deprecated Import it from `@holdfast/trace`. */
  traceProbe,
  /** @deprecated Import it from `@holdfast/trace`. */
  type Who,
  /** @deprecated Import it from `@holdfast/trace`. */
  WORLD,
  /** @deprecated Import it from `@holdfast/trace`. */
  type WorldAction,
} from "@holdfast/trace";
export * from "../dist/src/index.js";
