/** Processor time, which depends less on other work of the machine than real time does. */

import process from "node:process";

/** Processor time that this process has used, in ms, with garbage collection and compilers. */
export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
