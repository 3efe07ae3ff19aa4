/** What the other packages of this repository use. `packages/holdfast` says what users get. */

export { accountBytesAddedBy } from "./auth/account-size.ts";
export { OWNER, ROOT } from "./auth/accounts.ts";
export type { Auth } from "./auth/auth.ts";
export type {
  AuthAnswer,
  AuthCommand,
  AuthQuery,
  Caller,
  Permission,
  RoleCommand,
  RoleGrantPermissionRequest,
  RoleRevokePermissionRequest,
  UserAddRequest,
  UserChangePasswordRequest,
  UserCommand,
} from "./auth/auth-request.ts";
export { isBlank, LateValues } from "./cache/late-values.ts";
export {
  type CacheOptions,
  UnreadableValue,
  type ValueName,
  type Waiter,
  type WantedValue,
} from "./cache/value-cache.ts";
export { checkRequest } from "./check-request.ts";
export { compareBytes, isSingleKey, isWithoutEnd, keyAfter } from "./key-range.ts";
export { keyText } from "./key-text.ts";
export { normalizeTxn } from "./normalize-txn.ts";
export { CONVERTED, compactedAt } from "./old-data/history.ts";
export { ROWS as PACK_ROWS } from "./packs/pack-block.ts";
export { PACK_SIZES, type PackSizes } from "./packs/pack-files.ts";
export { AUTH_COMMANDS, AUTH_QUERIES, AUTHENTICATE_REQUEST } from "./protobuf/auth-requests.ts";
export {
  AUTH_ANSWERS,
  AUTH_COMMAND_RESPONSE,
  AUTH_STATUS_RESPONSE,
  AUTHENTICATE_RESPONSE,
} from "./protobuf/auth-responses.ts";
export {
  commandOf,
  decodeCaller,
  decodeCommand,
  decodeKind,
  decodeKnownCommand,
  encodeCommand,
  hasExtras,
  withCaller,
  withoutExtras,
} from "./protobuf/command.ts";
export { optional, repeated, single } from "./protobuf/field.ts";
export { MessageFormatError } from "./protobuf/json-reader.ts";
export { KEY_VALUE, pairBytes, spanBytes } from "./protobuf/key-value.ts";
export { Message } from "./protobuf/message.ts";
export {
  EMPTY_REQUEST,
  LEASE_LEASES_RESPONSE,
  LEASE_TIME_TO_LIVE_REQUEST,
  LEASE_TIME_TO_LIVE_RESPONSE,
  STATUS_RESPONSE,
  WATCH_REQUEST,
  WATCH_RESPONSE,
  type WatchCreateRequest,
  type WatchId,
  type WatchResponse,
  type WatchStreamRequest,
} from "./protobuf/queries.ts";
export {
  ALARM_REQUEST,
  COMPACTION_REQUEST,
  DELETE_RANGE_REQUEST,
  LEASE_GRANT_REQUEST,
  LEASE_KEEP_ALIVE_REQUEST,
  LEASE_REVOKE_REQUEST,
  PUT_REQUEST,
  RANGE_REQUEST,
  TXN_REQUEST,
} from "./protobuf/requests.ts";
export {
  ALARM_RESPONSE,
  COMPACTION_RESPONSE,
  DELETE_RANGE_RESPONSE,
  EVENT,
  HEADER,
  LEASE_GRANT_RESPONSE,
  LEASE_KEEP_ALIVE_RESPONSE,
  LEASE_REVOKE_RESPONSE,
  type LeaseReply,
  type OperationReply,
  PUT_RESPONSE,
  RANGE_RESPONSE,
  type ResponseHeader,
  TXN_RESPONSE,
  type WithHeader,
} from "./protobuf/responses.ts";
export { BOOL, BYTES, enumeration, INT64, LEASE_ID, STRING, UINT64 } from "./protobuf/scalar.ts";
export { repliesOf } from "./protobuf/txn-reply.ts";
export { decodeLossyUtf8, decodeUtf8, encodeUtf8 } from "./protobuf/utf8.ts";
export type {
  Alarm,
  AlarmRequest,
  Command,
  CompactionRequest,
  Compare,
  DeleteRangeRequest,
  KeyRange,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  Operation,
  PutRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnRequest,
  WatchRequest,
} from "./request.ts";
export type {
  CommandResponse,
  DeleteRangeResponse,
  HistoryHash,
  KeyValue,
  LeaseStatus,
  OperationResponse,
  OversizedResponse,
  PutResponse,
  RangeResponse,
  Refusal,
  TxnResponse,
} from "./response.ts";
export { DamagedStore } from "./salvage/damaged-store.ts";
export { IncompleteStore, type StoreLoss, streamOf } from "./salvage/incomplete-store.ts";
export { type PatchedPack, patchedPacks } from "./salvage/patch-packs.ts";
export type { SalvageTools } from "./salvage/scan-pack.ts";
export {
  type ContentOptions,
  readContent,
  type StoreContent,
  writeContent,
} from "./salvage/store-content.ts";
export { framesOf } from "./snapshot/read-frames.ts";
export { decodeFrame, EMPTY_FRAME, encodeFrame } from "./snapshot/snapshot-frame.ts";
export {
  isOfJob,
  isOfProgram,
  isOfRecipe,
  JOB_PREFIX,
  MARK_LEASE_MIN,
  markKey,
  SPARING_FORMAT,
} from "./spared-keys.ts";
export { versionBytes } from "./storage/key-space.ts";
export { Versions } from "./storage/versions.ts";
export { TTL_LEASE } from "./store/key-ttls.ts";
export type { PartialRenewal } from "./store/lease-forecast.ts";
export { RENEWED_MAX, TTL_MAX_S } from "./store/leases.ts";
export { memoryOfPairs, memoryOfResponse } from "./store/response-budget.ts";
export { encodeSpaceReport } from "./store/space-report.ts";
export { Store, type StoreOptions } from "./store/store.ts";
export { ExcessiveRead } from "./store/write-reads.ts";
export {
  type StoreErrorCode,
  type StoreErrorStatus,
  storeErrorStatus,
  storeErrorText,
} from "./store-error.ts";
export { StoreMachine, type StoreMachineOptions } from "./store-machine.ts";
export type { WatchEvent } from "./watch/recent-events.ts";
export type { Watch, WatchBatch } from "./watch/watch.ts";
