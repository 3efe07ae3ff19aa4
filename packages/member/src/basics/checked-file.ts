/** A file in the member's directory that holds one list of values, with a checksum before it. */

import { decodeValue, encodeValue, type Purpose } from "@holdfast/library";
import type { Disk } from "@holdfast/replica";
import { ByteWriter, crc32, u32At } from "@holdfast/replica";

const CRC_BYTES = 4;
const LIST: Purpose = { root: "file", refusal: "", remedy: "", takesBuffers: true };

/** Reads `NAME.dat`. Undefined if it is missing, and empty if it is damaged. */
export async function readChecked(disk: Disk, name: string): Promise<unknown[] | undefined> {
  if (!(await disk.list()).includes(`${name}.dat`)) return undefined;
  const file = await disk.open(`${name}.dat`);
  const bytes = await file.read(0, file.size).finally(() => file.close());
  const body = bytes.subarray(CRC_BYTES);
  const isWhole = body.length > 0 && u32At(bytes, 0) === crc32(body);
  return isWhole ? (decodeValue(body) as unknown[]) : [];
}

/** Replaces `NAME.dat` once `NAME.tmp` is synced. After a failure, the old file is still there. */
export async function writeChecked(disk: Disk, name: string, values: unknown[]): Promise<void> {
  const body = encodeValue(values, LIST);
  const writer = new ByteWriter(CRC_BYTES + body.length);
  writer.u32(crc32(body));
  writer.raw(body);
  const file = await disk.create(`${name}.tmp`);
  try {
    file.write(0, writer.take());
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(`${name}.tmp`, `${name}.dat`);
  await disk.syncDirectory();
}
