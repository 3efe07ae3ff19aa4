/** The ways into the conversion and the old readers. */

import { UnconvertedError } from "../store/unconverted.ts";
import { type ConvertOptions, convert } from "./convert.ts";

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
