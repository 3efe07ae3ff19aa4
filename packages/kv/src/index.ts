/** Public API of @holdfast/kv. */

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
export { checkRequest } from "./check-request.ts";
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
export { Store, type StoreOptions } from "./store/store.ts";
export {
  type StoreErrorCode,
  type StoreErrorStatus,
  storeErrorStatus,
  storeErrorText,
} from "./store-error.ts";
export { StoreMachine, type StoreMachineOptions } from "./store-machine.ts";
export type { WatchEvent } from "./watch/recent-events.ts";
export type { Watch, WatchBatch } from "./watch/watch.ts";
