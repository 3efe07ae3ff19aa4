/** Codes of operating system errors. */

import { constants } from "node:os";

/** For example `ENOENT`; empty if the error has no code. */
export function codeOf(error: unknown): string {
  // libuv has no name for this error, so Node calls it "Unknown system error -122".
  if (error instanceof Error && "errno" in error && error.errno === -constants.errno.EDQUOT) {
    return "EDQUOT";
  }
  return error instanceof Error && "code" in error ? String(error.code) : "";
}
