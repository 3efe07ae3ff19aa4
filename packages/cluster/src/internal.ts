/** Parts of the library for other packages of this repository. They may change in any release. */

export { OWNER } from "@holdfast/kv/internal";
export type { CopyFolder } from "./agreement/copy-files.ts";
export { digestSlice } from "./agreement/state-digest.ts";
export { AskError, askMember } from "./client/ask-member.ts";
export type { ClientHost, Guard, OperatorRequest, ServedCluster } from "./client/client-host.ts";
export { ClientPort } from "./client/client-port.ts";
export { ClientService } from "./client/client-service.ts";
export type { Dialer, Line, LineEvents } from "./client/line.ts";
export type { LinkEvent } from "./client/member-link.ts";
export { ClusterHandle, type ClusterHandleOptions } from "./handle/cluster-handle.ts";

export { TTL_MAX_MS } from "./keyspace/call-options.ts";
export { heldNamesOf, type MapSize, mapsOf } from "./keyspace/overview.ts";
export { checkNames, checkSignal, knownArguments } from "./known-options.ts";

export { readAnswer } from "./machine/answer-bytes.ts";

export {
  ApplicationMachine,
  type ApplicationMachineOptions,
} from "./machine/application-machine.ts";
export { type Call, encodeCall } from "./machine/call-bytes.ts";
export { checkMachine } from "./machine/check-machine.ts";
export type { MachineEvent, Problem } from "./machine/machine-events.ts";
export {
  commonRelease,
  decodeRelease,
  encodeRelease,
  membersWithout,
  type Release,
  type Releases,
} from "./machine/release.ts";
export { LOG_BYTES_MIN } from "./member/log-limit.ts";
export { MemberCalls, type MemberReplica } from "./member/member-calls.ts";
export { MemberMachine, type MemberMachineOptions } from "./member/member-machine.ts";
export { type MemberPort, memberPort } from "./member/member-port.ts";
export { MemberStore } from "./member/member-store.ts";
export { DIFFERS } from "./member/quarantine.ts";
export type { ApplicationPort, ClusterPort, Holder, PortCallOptions } from "./port.ts";
export { type HeldName, type NameClaim, readHeldNames } from "./recipes/held-names.ts";
export type { Platform } from "./recipes/lease.ts";
export { Recipes } from "./recipes/recipes.ts";
export { oversizedError, untilAnswered } from "./recipes/store-answer.ts";
export { JoinedSignal, pause, settles } from "./recipes/waiting.ts";
export { RangeRefused, type SizeLimit, type StreamedRange } from "./store/long-range.ts";
export type { OpenWatch, Overtaken } from "./store/open-watch.ts";
export { Turns } from "./store/turns.ts";
export type { RangeAnswer, StoreCallOptions, StoreEvents, StorePort } from "./store-port.ts";
export { decodeValue, encodeValue } from "./values/value-codec.ts";
export type { Purpose } from "./values/value-errors.ts";
