/** The ways into the conversion and the old readers. */

import type { Disk } from "../ports.ts";
import { IDENTITY_NAME } from "../store/identity.ts";
import { UnconvertedError } from "../store/unconverted.ts";
import { HEADER_BYTES_MAX, sequenceOf } from "../store/wal/segment-header.ts";
import { type ConvertOptions, convert } from "./convert.ts";
import { readOldHeader } from "./format-1.ts";

/** Calls `open`. If it finds a directory of release fc882c7, converts it and calls it again. */
export async function converting<T>(options: ConvertOptions, open: () => Promise<T>): Promise<T> {
  try {
    return await open();
  } catch (error) {
    if (!(error instanceof UnconvertedError)) throw error;
  }
  await convert(options);
  return await open();
}

/** The cluster id in a directory of release fc882c7; undefined if it isn't one, or is damaged. */
export async function oldClusterOf(disk: Disk): Promise<number | undefined> {
  const names = await disk.list();
  const name = names.findLast((one) => sequenceOf(one) !== undefined);
  if (name === undefined || names.includes(IDENTITY_NAME)) return undefined;
  const file = await disk.open(name);
  try {
    return readOldHeader(name, await file.read(0, HEADER_BYTES_MAX)).header.identity.storeId;
  } catch {
    // The start will say what is wrong.
    return undefined;
  } finally {
    await file.close();
  }
}
