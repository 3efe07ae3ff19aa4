/** Codes of operating system errors. */

import { constants } from "node:os";
import { isError } from "@holdfast/replica";

/** For example `ENOENT`; empty if the error has no code. */
export function codeOf(error: unknown): string {
  // libuv has no name for this error, so Node calls it "Unknown system error -122".
  if (isError(error) && "errno" in error && error.errno === -constants.errno.EDQUOT) {
    return "EDQUOT";
  }
  return isError(error) && "code" in error ? String(error.code) : "";
}
