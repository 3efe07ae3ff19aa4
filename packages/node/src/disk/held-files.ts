/** On Windows, a virus scanner opens each new file, which can't be renamed for that moment. */

import { codeOf } from "../system/error-code.ts";
import { sleep } from "../system/timers.ts";

const HELD = ["EPERM", "EACCES", "EBUSY"];
/** A missing permission has the same codes, so the retries end after about two seconds. */
const PAUSES_MS = [5, 10, 20, 40, 80, 160, 320, 640, 640];

/** Calls `rename`, and on Windows calls it again while another program seems to hold the file. */
export async function retryWhileHeld(
  rename: () => unknown,
  isWindows: boolean = process.platform === "win32",
): Promise<void> {
  for (const pauseMs of isWindows ? PAUSES_MS : []) {
    try {
      await rename();
      return;
    } catch (error) {
      if (!HELD.includes(codeOf(error))) throw error;
    }
    await sleep(pauseMs);
  }
  await rename();
}
