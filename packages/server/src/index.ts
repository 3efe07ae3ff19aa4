/** What the other packages of this repository use. `packages/holdfast` says what users get. */

export type {
  KeyRange,
  KeyValue,
  Operation,
  RangeRequest,
  ResponseHeader,
  WatchResponse,
  WithHeader,
} from "@holdfast/kv";
export type { BacklogSummary, PastRun, RetryProgress } from "@holdfast/library";
export type {
  ChangePage,
  CommitSecond,
  HistoryPage,
  KeysPage,
  LeasePage,
  ListPage,
  LockPage,
  LogPage,
  MachinePage,
  MachineState,
  Outline,
  ScheduleList,
  ScheduleQuery,
  SchedulesPage,
  ScheduleTotals,
  StatusPage,
  StorePage,
  TermRun,
  WatcherPage,
  WorkProblem,
} from "@holdfast/node";
export { Gate } from "./auth/gate.ts";
export { ClusterService } from "./etcd/cluster-service.ts";
export { IMPORT_WRITE } from "./etcd/import-write.ts";
export { etcdMethods } from "./etcd/methods.ts";
export {
  COMPACT,
  KEEP_ALIVE,
  LEASE_GRANT,
  LEASE_REVOKE,
  LEASES,
  PUT,
  RANGE,
  SIGN_IN,
  SKIP,
  TIME_TO_LIVE,
  TXN,
  WATCH,
} from "./etcd/remotes.ts";
export { SERVER_VERSION } from "./etcd/standing.ts";
export { GrpcClient, GrpcStatusError, type GrpcStream, type Remote } from "./grpc/grpc-client.ts";
export {
  type InternalServerOptions,
  openServer,
  openServerInternally,
  type ServerOptions,
} from "./open-server.ts";
export type { ClusterControls, ServerAction } from "./page/cluster-controls.ts";
export { fetchStatus, hasHungUp, NEEDS_AUTH } from "./page/fetch-status.ts";
export { PAGE_POLICY, pageFile } from "./page/page-files.ts";
export { PageServer } from "./page/page-server.ts";
export type {
  ClusterEvent,
  ClusterView,
  ProcessView,
  ServerEvent,
  ServerView,
  TestSecond,
  TestView,
} from "./page/view.ts";
export { Call } from "./rpc/call.ts";
export { Calls } from "./rpc/calls.ts";
export type { Method } from "./rpc/method.ts";
export {
  type HoldfastServer,
  type RunningServer,
  type ServeOptions,
  serve,
  serveInternally,
} from "./serve.ts";
export type { Host } from "./service/host.ts";
export { DEFAULT_LIMITS, KvService, type KvServiceOptions } from "./service/kv-service.ts";
export { RpcError } from "./service/rpc-error.ts";
