/** What the other packages of this repository use. `packages/holdfast` says what users get. */

export { isOfJob, isOfRecipe, MARK_LEASE_MIN, OWNER } from "@holdfast/kv";
export { askMember, callMember } from "./client/ask-member.ts";
export { CallError, FAILED_CALL, mayBeDone } from "./client/call-error.ts";
export type { CallsOptions } from "./client/calls.ts";
export { ClientPort } from "./client/client-port.ts";
export { CLIENT_MIN, SETTLED } from "./client/client-session.ts";
export { encodeCallAround, inputIn, malformed } from "./client/input-bytes.ts";
export type { Dialer, Line, LineEvents } from "./client/line.ts";
export { LinePool } from "./client/line-pool.ts";
export type { LinkEvent } from "./client/link-events.ts";
export {
  CLIENT_PROTOCOL,
  decodePacket,
  EXPIRED,
  encodeLimited,
  encodePacket,
  KEYED_RUN,
  type Leader,
  LOST,
  type OperatorRequest,
  PACKET_BYTES_MAX,
  type Packet,
  REFUSED,
  SIGN_OF_LIFE,
  TOO_MANY_WATCHES,
  TOO_OLD,
  WRITE_PROTOCOL,
} from "./client/packets.ts";
export { WatchStarts } from "./client/watch-starts.ts";
export { Coworker } from "./coworkers/coworker.ts";
export { type RunOffer, RunOffers, type WorkerReply } from "./coworkers/run-offers.ts";
export { withDetail } from "./error-detail.ts";
export {
  CommandFailed,
  callError,
  isRefused,
  NotDone,
  Refused,
  type RefusedOptions,
  readFrom,
  Unknown,
} from "./errors.ts";
export { FailureCounts } from "./failed-calls.ts";
export type {
  CallOptions,
  CloseOptions,
  Cluster,
  ClusterStatus,
  MachineCalls,
  QueriesOf,
  Streams,
} from "./handle/cluster.ts";
export {
  ClusterHandle,
  type ClusterHandleOptions,
  graceOf,
  type HandlePlatform,
} from "./handle/cluster-handle.ts";
export { type Contexts, contextsOf, NO_CONTEXTS, type ResourceClass } from "./handle/contexts.ts";
export type { Kv } from "./handle/kv.ts";
export type {
  Keys,
  KvCallOptions,
  KvChange,
  KvCondition,
  KvItem,
  KvOperation,
  KvOutcome,
  KvPutOptions,
  KvTransaction,
  Text,
} from "./handle/kv-types.ts";
export { type NameHolder, Recipes } from "./handle/recipes.ts";
export type { DismissOptions, RetryOptions, Schedules } from "./handle/schedules.ts";
export { TTL_MAX_MS } from "./keyspace/call-options.ts";
export { bytesOf } from "./keyspace/keys.ts";
export { type MapSize, mapsOf } from "./keyspace/overview.ts";
export { ReadMemory, SMALL_BYTES } from "./keyspace/read-memory.ts";
export { answerOf, oversizedError } from "./keyspace/store-answer.ts";
export { checkNames, checkSignal, isRecord, knownArguments, shown } from "./known-options.ts";
export { BlockRenewer, type Sighting } from "./locks/block-renewer.ts";
export { type HeldName, type NameClaim, readHeldNames } from "./locks/held-names.ts";
export { HeldLease, type Lease, type LeaseOptions } from "./locks/lease.ts";
export { LeaseEnded } from "./locks/lease-ended.ts";
export { type LeaseOwner, leasesOf } from "./locks/lease-ids.ts";
export type { LeadOptions, LockOptions, OnceOptions } from "./locks/lease-options.ts";
export { BLOCKED_MS, CHECK_MS } from "./locks/lease-terms.ts";
export { LockCensus, type SeenName, waitedMs } from "./locks/lock-census.ts";
export { type DoneTask, forgetMarks, markKeys, readMarks } from "./locks/mark-list.ts";
export { WorkLog } from "./locks/work-log.ts";
export {
  encodeAnswer,
  encodeNotDone,
  encodeRefusal,
  encodeUnvalidated,
  isResult,
  KEPT_BYTES_MAX,
  readAnswer,
  textOf,
} from "./machine/answer-bytes.ts";
export { ApplicationMachine } from "./machine/application-machine.ts";
export type { ApplicationMachineOptions } from "./machine/application-options.ts";
export {
  type Call,
  copyForQuery,
  copyInput,
  decodeCall,
  encodeCall,
  encodeInput,
} from "./machine/call-bytes.ts";
export { addedField, orphanedTimer } from "./machine/check-code.ts";
export { type AnyMachine, checkMachine, NO_MACHINE } from "./machine/check-machine.ts";
export { ATOMIC_FORMAT, OWNING_FORMAT } from "./machine/command-context.ts";
export { failingTimersText } from "./machine/failing-timers.ts";
export { GuardedState, MEDIUM_BYTES } from "./machine/guarded-state.ts";
export { areTerms, type Idempotency } from "./machine/idempotency/keys.ts";
export { KeyRecords, type SavedRecords } from "./machine/idempotency/records.ts";
export { reporting, type Valid, validated, validatedNow } from "./machine/inputs.ts";
export type { Proposal } from "./machine/ledger.ts";
export {
  type At,
  type Calls,
  type Input,
  type Machine,
  machine,
  type NoCalls,
  type Output,
  type TimerOptions,
  type UpgradeAt,
} from "./machine/machine.ts";
export {
  compacted,
  compactedPastDamage,
  type MachineEvent,
  type Observe,
  unstorable,
  upgradeFailed,
} from "./machine/machine-events.ts";
export { nextVersion } from "./machine/next-version.ts";
export { type KeyedHash, weakHash } from "./machine/random.ts";
export {
  commonRelease,
  decodeRelease,
  encodeRelease,
  membersWithout,
  type Release,
  type Releases,
  undoAdvice,
} from "./machine/release.ts";
export type { Outcome } from "./machine/run-command.ts";
export {
  callIn,
  type NamedInput,
  type Probe,
  probeOf,
  type SimulatedMachine,
  SWITCH_VERSION,
  simulated,
} from "./machine/simulated.ts";
export { dueTimeOf, type Scheduled, Timers } from "./machine/timers.ts";
export type { Upgraded } from "./machine/upgrade.ts";
export { STATE } from "./machine/version.ts";
export type { MapChange } from "./maps/map-changes.ts";
export type { SharedMap } from "./maps/shared-map.ts";
export type { LeaseThread, Platform, StandIn } from "./platform.ts";
export type {
  ApplicationPort,
  Caller,
  ClusterPort,
  Holder,
  KeyTerms,
  PortCallOptions,
} from "./port.ts";
export {
  type Backlog,
  type BacklogSummary,
  dismissAll,
  type FailureSelection,
  findBacklog,
  matchesSearch,
} from "./schedules/backlog.ts";
export { requestDismissal } from "./schedules/dismiss.ts";
export {
  needsRetry,
  openFailuresIn,
  type PastRun,
  readHistory,
  runsOf,
  shownRuns,
} from "./schedules/history.ts";
export { chunkIn } from "./schedules/open-list.ts";
export {
  countedOpen,
  decodeRecord,
  holderKey,
  readRecord,
  type ScheduleRecord,
} from "./schedules/record.ts";
export {
  historyKeys,
  isHistoryKey,
  openListKeys,
  RECORD_KEYS,
  scheduleName,
} from "./schedules/record-keys.ts";
export { isDeclaration } from "./schedules/record-swap.ts";
export { requestRetry } from "./schedules/retries.ts";
export { type RetryProgress, retryAll } from "./schedules/retry-all.ts";
export { cancelRun, noSuchSchedule, requestRun, setPaused } from "./schedules/run-control.ts";
export type { ScheduledRun, ScheduleOptions } from "./schedules/schedule-options.ts";
export { type ScheduleStatus, scheduleStatus } from "./schedules/status.ts";
export type { ScheduleTimes } from "./schedules/timetable.ts";
export { atOnce, inTurns } from "./steps.ts";
export type {
  KeysRequest,
  RangeAnswer,
  RangeOptions,
  StoreEvents,
  StorePort,
} from "./store-port.ts";
export { Hash } from "./values/hash.ts";
export { heapBytesOf } from "./values/heap-bytes.ts";
export { areEqual, latin1Text } from "./values/value-bytes.ts";
export {
  decodeChunks,
  decodeState,
  decodeValue,
  encodeChunks,
  encodeChunksFor,
  encodeUpTo,
  encodeValue,
} from "./values/value-codec.ts";
export {
  type Purpose,
  pathOf,
  ValueBytesError,
  type ValueBytesErrorCode,
  ValueError,
} from "./values/value-errors.ts";
export * as valueFormat from "./values/value-format.ts";
export { firstNamesOf, noteNames } from "./values/wide-objects.ts";
export { CallMemory } from "./waiting/call-memory.ts";
export { CallWindow, type WindowSlot } from "./waiting/call-window.ts";
export { Deadline, gaveUp, noTimeout } from "./waiting/deadline.ts";
export { lacksFormat, lacksKeys, whileMembersAreOld } from "./waiting/old-members.ts";
export { isBusy, isRetryable, OLD_MEMBERS, OUTSIDE, retry } from "./waiting/retry.ts";
export { firesWithin, JoinedSignal, latch, pause, settles } from "./waiting/signals.ts";
export { Turns } from "./waiting/turns.ts";
export { WorkMemory } from "./waiting/work-memory.ts";
