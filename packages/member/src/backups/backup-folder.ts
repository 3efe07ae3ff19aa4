/** Finds out what a folder of backups holds, for a restore. It only reads. */

import {
  DiskError,
  type ImageHeader,
  isSnapshotDamage,
  readImageHeader,
  readPayload,
  verifyImage,
} from "@holdfast/replica";
import type { Holding, Verified } from "./backup-choice.ts";
import { laterOf, partsOfName } from "./backup-names.ts";
import type { TargetDisk, TargetFile } from "./backup-options.ts";
import { contentOf, isEmptyContent } from "./content.ts";
import { bytesBeforeTrailer } from "./etcd-trailer.ts";

export interface FolderContent {
  /** One for each cluster. */
  readonly holdings: readonly Holding[];
  /** The files that can't be used, and that may be newer than those in the holdings. */
  readonly unusable: readonly Unusable[];
}

export interface Unusable {
  readonly name: string;
  /** A `DiskError` if the file may be sound. */
  readonly error: Error;
}

interface Found extends Omit<Holding, "newest"> {
  readonly name: string;
  /** Infinity if the header is unusable. */
  readonly index: number;
}

type ReadableFile = Pick<TargetFile, "name" | "size" | "read">;

const CHUNK_BYTES = 1 << 20;
/** A larger backup has data, and isn't decoded to find that out. */
const EMPTY_BYTES_MAX = 1 << 20;
/** A founder that waits reads a damaged file again after this many rounds, about a minute. */
const DAMAGED_USES_MAX = 30;

export class BackupFolder {
  readonly #disk: Pick<TargetDisk, "list" | "open">;
  /** A founder reads its folder again and again while it waits, but each large file only once. */
  readonly #verified = new Map<string, { size: number; result: Verified | Error; uses: number }>();

  constructor(disk: Pick<TargetDisk, "list" | "open">) {
    this.#disk = disk;
  }

  /** Reads the header of each `*.snap`, and all of the newest one of each cluster. */
  async read(): Promise<FolderContent> {
    const names = (await this.#disk.list()).filter((name) => name.endsWith(".snap"));
    for (const name of this.#verified.keys())
      if (!names.includes(name)) this.#verified.delete(name);
    const unusable: Unusable[] = [];
    const clusters = new Map<number, Found[]>();
    for (const name of names) {
      const header = await this.#with(name, (file) => readImageHeader(file, undefined));
      const found = foundOf(name, header);
      if (found === undefined) unusable.push({ name, error: header as Error });
      else clusters.set(found.clusterId, [found, ...(clusters.get(found.clusterId) ?? [])]);
    }
    const holdings: Holding[] = [];
    for (const [clusterId, files] of clusters) {
      const time = files.map((one) => one.time).reduce(laterOf);
      const origin = files.find((one) => one.origin !== undefined)?.origin;
      holdings.push({ clusterId, time, origin, newest: await this.#newestOf(files, unusable) });
    }
    return { holdings, unusable };
  }

  /** Calls `use` while the file is open. Its chunks throw at the end if the file is damaged. */
  async open<T>(
    name: string,
    use: (header: ImageHeader, chunks: AsyncIterable<Uint8Array>) => Promise<T>,
  ): Promise<T> {
    const file = await this.#disk.open(name);
    try {
      const header = await readImageHeader(file, undefined);
      return await use(header, readPayload(await imageIn(file), header, CHUNK_BYTES));
    } catch (error) {
      // The next `read` then finds the damage.
      if (!(error instanceof DiskError)) this.#verified.delete(name);
      throw error;
    } finally {
      await file.close().catch(() => {});
    }
  }

  async #newestOf(files: readonly Found[], unusable: Unusable[]): Promise<Verified | undefined> {
    for (const { name } of files.toSorted((a, b) => b.index - a.index || 0)) {
      const result = await this.#with(name, async (file) => {
        const known = this.#verified.get(name);
        // A file that is still being copied here grows, and a damaged one may be overwritten.
        const isStale = known?.result instanceof Error && ++known.uses > DAMAGED_USES_MAX;
        if (known?.size === file.size && !isStale) return known.result;
        const verified = await verify(name, await imageIn(file)).catch(damageIn);
        if (!(verified instanceof DiskError)) {
          this.#verified.set(name, { size: file.size, result: verified, uses: 0 });
        }
        return verified;
      });
      if (!(result instanceof Error)) return result;
      unusable.push({ name, error: result });
    }
    return undefined;
  }

  async #with<T>(name: string, read: (file: TargetFile) => Promise<T>): Promise<T | Error> {
    try {
      const file = await this.#disk.open(name);
      return await read(file).finally(() => file.close());
    } catch (error) {
      return damageIn(error);
    }
  }
}

/** Undefined if neither header nor name says which cluster the file is from. */
function foundOf(name: string, header: ImageHeader | Error): Found | undefined {
  const named = partsOfName(name);
  if (header instanceof Error) return named && { ...named, name, index: Number.POSITIVE_INFINITY };
  const { clusterId, meta } = header;
  const { time = "", origin } = named?.clusterId === clusterId ? named : {};
  return { clusterId, time, origin, name, index: meta.index };
}

/** The file without the trailer that it has if a client of etcd has saved it. */
async function imageIn(file: TargetFile): Promise<ReadableFile> {
  const size = await bytesBeforeTrailer(file);
  return { name: file.name, size, read: (at, length, into) => file.read(at, length, into) };
}

async function verify(name: string, file: ReadableFile): Promise<Verified | Error> {
  const header = await verifyImage(file, undefined, CHUNK_BYTES);
  if (header.hasPacks) return new Error(`${name} lacks its packs, so it is not a backup`);
  // The snapshot of a bare node has other bytes.
  const isEmpty =
    header.payloadBytes <= EMPTY_BYTES_MAX &&
    (await contentOf(readPayload(file, header, CHUNK_BYTES)).then(isEmptyContent, () => false));
  return { name, index: header.meta.index, isEmpty };
}

/** Another deployment that shares the folder may remove a file at any time. */
function damageIn(error: unknown): Error {
  if (error instanceof DiskError && error.code === "not-found") return error;
  if (isSnapshotDamage(error)) return error;
  throw error;
}
