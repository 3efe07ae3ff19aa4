/** Internal API for the other Holdfast packages. May change in any release. */

export { NUMBER_LIMIT } from "@holdfast/replica/internal";
export { callAt, streamAt } from "./client-call.ts";
export { systemClock } from "./clock.ts";
export type { Committed } from "./commit-stages.ts";
export { type DirectoryDisk, openDirectoryDisk } from "./disk.ts";
export { openDryDisk } from "./dry-disk.ts";
export { EventLog, type NumberedEvent } from "./event-log.ts";
export { leaderIn } from "./leader-in-event.ts";
export { userOf } from "./lock.ts";
export { openTcpNetwork, type TcpNetwork, type TcpNetworkOptions } from "./network.ts";
export { type Address, formatAddress, parseAddress } from "./network-address.ts";
export { listen } from "./network-listen.ts";
export type { LaneLimits } from "./network-outgoing.ts";
export { standardErrorLog } from "./node-log.ts";
export { sentence } from "./sentences.ts";
export { addressIn, membersIn, type Refuse } from "./settings/addresses.ts";
export { addressesFromEnv } from "./settings/from-env.ts";
export { escaped, itemsIn, pathIn, shown, textIn, trimmed } from "./settings/written.ts";
export { bareAddresses } from "./settings/written-options.ts";
export { type StatusSummary, summaryOf } from "./status-summary.ts";
