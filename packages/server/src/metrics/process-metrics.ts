/**
 * The standard metrics of a process. `metrics()` of a member lacks them, as the application may
 * report them too, and Prometheus refuses a series that comes twice.
 */

import { readdirSync } from "node:fs";
import { performance } from "node:perf_hooks";
import { familyText, residentBytes, softLimit } from "@holdfast/node";

export function processMetrics(): string {
  const { user, system } = process.cpuUsage();
  return [
    familyText("process_cpu_seconds_total", "counter", "CPU time", [[(user + system) / 1e6]]),
    gauge("process_resident_memory_bytes", "Memory of the process", residentBytes()),
    gauge("process_start_time_seconds", "When it was started", performance.timeOrigin / 1000),
    gauge("process_open_fds", "Open files and sockets", openFiles()),
    gauge("process_max_fds", "Limit of open files and sockets", softLimit("open files")),
  ].join("");
}

function gauge(name: string, help: string, value: number | undefined): string {
  return familyText(name, "gauge", help, value === undefined ? [] : [[value]]);
}

function openFiles(): number | undefined {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch {
    // Only Linux has the folder.
    return undefined;
  }
}
