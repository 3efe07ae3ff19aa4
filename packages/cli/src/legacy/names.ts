/** What is left of the entry that this package had in release fc882c7. */

import type { RpcError } from "@holdfast/server/internal";

export {
  /** @deprecated Import it from `@holdfast/kv`. */
  type KeyRange,
  /** @deprecated Import it from `@holdfast/kv`. */
  type KeyValue,
  /** @deprecated Import it from `@holdfast/kv`. */
  type RangeRequest,
  /** @deprecated */
  type ResponseHeader as Header,
  /** @deprecated */
  RpcError,
  /** @deprecated Import it from `@holdfast/server`. */
  type StatusPage,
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

/** @deprecated */
export type RpcCode = ConstructorParameters<typeof RpcError>[0];
