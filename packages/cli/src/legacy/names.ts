/** What is left of the entry that this package had in release fc882c7. */

export {
  /** @deprecated */
  RpcError,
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
