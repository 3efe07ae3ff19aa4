/** `holdfast import`: moves the keys and leases of a running etcd into a cluster of ours. */

import { endpointFlags, parseEndpoint } from "../import/endpoint-flags.ts";
import type { Command } from "../program/command.ts";
import { printError } from "../program/output.ts";
import { watchForStop } from "../program/stop-signal.ts";

export const importEtcd: Command = {
  call: "holdfast import",
  summary: "Copy the keys and leases of a running etcd, and follow it until Ctrl-C",
  flags: [
    ...endpointFlags("from", "etcd"),
    ...endpointFlags("to", "the Holdfast servers"),
    { name: "replace", help: "Delete the keys that the target has, instead of refusing it" },
    { name: "once", help: "End as soon as the target has caught up" },
  ],
  examples: [
    "holdfast import --from http://10.0.0.1:2379 --to http://10.0.0.4:2379",
    "holdfast import --from etcd1:2379 --from-ca ca.crt --to 127.0.0.1:7001 --once",
  ],
  async run(settings) {
    const { Endpoint, Import } = await import("../server-code.ts");
    const from = new Endpoint(parseEndpoint(settings, "from"));
    const to = new Endpoint(parseEndpoint(settings, "to"));
    const signal = watchForStop(() => printError("Stopped before the import was complete"));
    const interrupted = signal.requested.then(() =>
      printError("Catching up with the source; press Ctrl-C again to give up"),
    );
    const stop = settings.has("once") ? Promise.resolve() : interrupted;
    try {
      await new Import({ from, to, stop, mayReplace: settings.has("replace") }).run();
    } finally {
      signal.dispose();
    }
    return 0;
  },
};
