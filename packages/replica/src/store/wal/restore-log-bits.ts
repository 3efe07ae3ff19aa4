/** Repairs flipped bits anywhere in a log, for an operator who has no other copy of it. */

import type { Disk } from "../../ports.ts";
import { WalDamagedError } from "../store-errors.ts";
import { restoreBit } from "./flipped-bit.ts";
import { readHeader } from "./segment-header.ts";
import { surveyLog } from "./survey-log.ts";

/** Each costs a pass over the log. */
const RECORDS_MAX = 32;

/**
 * Restores the bit of each record in which a single one has flipped, up to the first other damage.
 * That is weaker than a checksum that matches, so `disk` must keep its changes in memory.
 */
export async function restoreLogBits(disk: Disk): Promise<Disk> {
  for (let records = 0; records < RECORDS_MAX; records++) {
    const { problem } = await surveyLog(disk, undefined);
    // At offset 0 is the header, which has the key of the records.
    if (!(problem instanceof WalDamagedError) || problem.offset === 0) break;
    const file = await disk.open(problem.file);
    try {
      const bytes = new Uint8Array(await file.read(0, file.size));
      if (!restoreBit(bytes, problem.offset, readHeader(file.name, bytes, undefined).crc)) break;
      file.write(0, bytes);
    } finally {
      await file.close();
    }
  }
  return disk;
}
