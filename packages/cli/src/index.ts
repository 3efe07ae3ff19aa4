/** This package is a program. It exports only what release fc882c7 did. */

export {
  type Address,
  CliError,
  formatAddress,
  parseAddress,
  RpcError,
  UsageError,
} from "./legacy/names.ts";
