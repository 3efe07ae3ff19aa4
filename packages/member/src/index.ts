/** What the other packages of this repository use. `packages/holdfast` says what users get. */

export { type Administration, createAdministration } from "./administration.ts";
export type { Versions } from "./application/activation.ts";
export { candidatesIn, clustersText } from "./backups/backup-choice.ts";
export { BackupFolder } from "./backups/backup-folder.ts";
export { partsOfName } from "./backups/backup-names.ts";
export {
  BACKUP_DEFAULTS,
  type BackupOptions,
  type BackupStatus,
  type HostedBackups,
  type TargetDisk,
  type TargetFile,
} from "./backups/backup-options.ts";
export { Catalog } from "./backups/catalog.ts";
export { bytesBeforeTrailer, paddingAfter } from "./backups/etcd-trailer.ts";
export { Restorer } from "./backups/restorer.ts";
export {
  type Address,
  AddressError,
  addressFlaw,
  bareAddress,
  escaped,
  isHidden,
  parseAddress,
  trimmed,
  withoutSecret,
} from "./basics/address.ts";
export { type Budget, budgetFor, quotaBytesFor } from "./basics/budget.ts";
export type { MemberReplica } from "./basics/member-replica.ts";
export {
  isPriority,
  MEMBER_OPTIONS,
  type MemberSettings,
  type NumberFlag,
  type NumberOption,
  PRIORITY_DEFAULT,
  PRIORITY_RULE,
} from "./basics/settings.ts";
export type { CallContext } from "./calls/call-context.ts";
export { MemberCalls } from "./calls/member-calls.ts";
export { closeHosted } from "./close-hosted.ts";
export type { CopyFolder } from "./consistency/copy-files.ts";
export { DIFFERS } from "./consistency/quarantine.ts";
export { hashOutcome } from "./consistency/result-hashes.ts";
export { machineOf, type Shadow, type Shadows, type Witness } from "./consistency/shadows.ts";
export { digestSlice } from "./consistency/state-digest.ts";
export { hashState } from "./consistency/state-file.ts";
export { createMember, type Member, type MemberHost, type MemberOptions } from "./create-member.ts";
export { Discovery } from "./discovery/discovery.ts";
export {
  CONDITIONS,
  type Condition,
  Health,
  isDifference,
  isMachineProblem,
  raise,
  troubleIn,
  warningsIn,
} from "./health/health.ts";
export {
  type MemberChange,
  type MemberInfo,
  type MemberPart,
  partOf,
  recordsOf,
} from "./membership/member-changes.ts";
export { MembersError, type MembersReason, unknownOutcome } from "./membership/members-error.ts";
export { Membership, type MembershipParts } from "./membership/membership.ts";
export { describeDefeat } from "./origin/defeat.ts";
export { Meetings } from "./origin/meetings.ts";
export type { ClientHost, ServedCluster } from "./peer-port/client-host.ts";
export { ClientService } from "./peer-port/client-service.ts";
export { PeerPort, type PeerPortParts, type Remote } from "./peer-port/peer-port.ts";
export type { Certificate, Credentials, Guard } from "./peers/client-guard.ts";
export type { PeerAccess } from "./peers/peer-calls.ts";
export {
  type Loss,
  type Salvaged,
  type SalvageOptions,
  type SalvageSource,
  salvage,
} from "./salvage/salvage.ts";
export { collect, type Paced, rejectUnreadable, UNREADABLE } from "./state/disk-values.ts";
export { LOG_BYTES_MIN } from "./state/log-limit.ts";
export type { MemberMachineOptions } from "./state/machine-options.ts";
export { MemberMachine } from "./state/member-machine.ts";
export { packPatcher, salvageTools } from "./state/patch-packs.ts";
export { freeFormerLeases } from "./store/former-leases.ts";
export { MemberStore } from "./store/member-store.ts";
export type { OpenWatch, Overtaken } from "./store/open-watch.ts";
export type { SizeLimit, StreamedRange } from "./store/ranges/streamed-range.ts";
export { StoreRefused } from "./store/store-refused.ts";
export { type Revisions, WatchReader } from "./store/watch-reader.ts";
export { DRAWN_MIN, drawNumber } from "./survey/numbers.ts";
