/** Connects a node to its trace file. */

import { crc32 } from "node:zlib";
import type { RaftConfig } from "@holdfast/raft";
import { messageOf } from "@holdfast/replica";
import {
  TRACE_FORMAT,
  TRACE_VERSION,
  type TraceProbe,
  TraceRecorder,
  traceProbe,
} from "@holdfast/trace";
import { NodeConfigError } from "../errors.ts";
import { performance } from "../system/performance.ts";
import { TraceFile } from "./trace-file.ts";

export interface TracedNode {
  readonly file: TraceFile;
  /** Records this run of the node. */
  readonly probe: TraceProbe;
}

/** Opens the file at `path`. Rejects with `NodeConfigError`. */
export async function openTrace(path: string, config: RaftConfig): Promise<TracedNode> {
  try {
    const header = {
      format: TRACE_FORMAT,
      version: TRACE_VERSION,
      kind: "node",
      nodes: config.members.voters,
      unit: "ms",
      wallMs: performance.timeOrigin,
    } as const;
    const file = await TraceFile.open({ path, header });
    const recorder = new TraceRecorder(file, () => performance.now());
    const run = { node: config.id, life: Date.now() };
    return { file, probe: traceProbe(recorder, run, { hash: (bytes) => crc32(bytes) }) };
  } catch (error) {
    const failure = new NodeConfigError("trace", `can't be written: ${messageOf(error)}`, {
      cause: error,
    });
    throw failure;
  }
}
