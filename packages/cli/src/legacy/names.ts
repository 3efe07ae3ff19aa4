/** The entry that this package had in release fc882c7. */

export type {
  /** @deprecated Import it from `@holdfast/kv`. */
  KeyRange,
  /** @deprecated Import it from `@holdfast/kv`. */
  RangeRequest,
  /** @deprecated */
  ResponseHeader as Header,
  /** @deprecated Import it from `@holdfast/server`. */
  StatusPage,
} from "@holdfast/server/internal";
export {
  /** @deprecated */
  type Address,
  /** @deprecated */
  formatAddress,
  /** @deprecated */
  parseAddress,
} from "holdfast/internal";
export {
  /** @deprecated */
  CliError,
  /** @deprecated */
  UsageError,
} from "../program/cli-error.ts";
export {
  /** @deprecated Use `serve` of `holdfast/server`. */
  HttpApi,
  /** @deprecated Use `serve` of `holdfast/server`. */
  type HttpApiOptions,
} from "./kv-server/http-api.ts";
export {
  /** @deprecated */
  decodeKvCommand,
  /** @deprecated */
  encodeKvCommand,
  /** @deprecated */
  type KvCommand,
} from "./kv-server/kv-command.ts";
export {
  /** @deprecated Use `StoreMachine` of `@holdfast/kv`. */
  KvMachine,
  /** @deprecated Use `StoreMachine` of `@holdfast/kv`. */
  type KvResult,
} from "./kv-server/kv-machine.ts";
export {
  /** @deprecated Use `serve` of `holdfast/server`. */
  KvService,
  /** @deprecated Use `serve` of `holdfast/server`. */
  type KvServiceOptions,
} from "./kv-server/kv-service.ts";
export {
  /** @deprecated */
  KvSnapshotError,
} from "./kv-server/kv-snapshot.ts";
export type {
  /** @deprecated */
  KeyValue,
  /** @deprecated */
  RangeResult,
} from "./kv-server/kv-store.ts";
export type {
  /** @deprecated */
  ReplicatedNode,
} from "./kv-server/node-port.ts";
export {
  /** @deprecated */
  type RpcCode,
  /** @deprecated */
  RpcError,
} from "./kv-server/rpc-error.ts";
