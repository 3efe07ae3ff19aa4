/** This package is a program. It exports only what release fc882c7 did. */

export {
  type Address,
  CliError,
  formatAddress,
  type Header,
  type KeyRange,
  type KeyValue,
  parseAddress,
  type RangeRequest,
  type RpcCode,
  RpcError,
  type StatusPage,
  UsageError,
} from "./legacy/names.ts";
