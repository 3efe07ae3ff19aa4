/**
 * A disk for dry runs: it reads a directory and keeps all changes in memory. So the code that opens
 * a directory can show what it would do, without changing anything and without the lock.
 */

import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { type Disk, DiskError, type DiskFile } from "@holdfast/replica";
import { isLockName } from "./directory-lock.ts";
import { attempt } from "./disk-error.ts";
import { RealFile } from "./disk-file.ts";
import { nodeFileSystem } from "./file-system.ts";

/** Opens an existing directory. Rejects with a `DiskError`, `not-found` if there is none. */
export async function openDryDisk(dir: string): Promise<Disk> {
  const path = resolve(dir);
  const names = await attempt(`Cannot list ${path}`, () => nodeFileSystem.list(path));
  const files = names.filter((name) => !isLockName(name));
  return new DryDisk(new Map(files.map((name) => [name, new DryContent(join(path, name))])));
}

class DryDisk implements Disk {
  private readonly files: Map<string, DryContent>;

  constructor(files: Map<string, DryContent>) {
    this.files = files;
  }

  async list(): Promise<readonly string[]> {
    return [...this.files.keys()].sort();
  }

  async open(name: string): Promise<DiskFile> {
    const content = this.find(name);
    const { path } = content;
    const source = path === undefined ? undefined : await RealFile.open(nodeFileSystem, path, "r");
    return new DryFile(name, content, source);
  }

  async create(name: string): Promise<DiskFile> {
    const content = this.files.get(name) ?? new DryContent(undefined);
    content.resize(0);
    this.files.set(name, content);
    return new DryFile(name, content, undefined);
  }

  async rename(from: string, to: string): Promise<void> {
    const content = this.find(from);
    this.files.delete(from);
    this.files.set(to, content);
  }

  async remove(name: string): Promise<void> {
    this.files.delete(name);
  }

  async syncDirectory(): Promise<void> {}

  private find(name: string): DryContent {
    const content = this.files.get(name);
    if (content === undefined) throw new DiskError("not-found", `There is no file ${name}`);
    return content;
  }
}

/** What a file contains, whatever its name is by now. */
class DryContent {
  /** The file on disk with this content. Undefined once the content has changed. */
  path: string | undefined;
  bytes: Uint8Array = new Uint8Array(0);

  constructor(path: string | undefined) {
    this.path = path;
  }

  /** Loads the content into memory and changes its length. New bytes are zeros. */
  resize(size: number): void {
    const old = this.path === undefined || size === 0 ? this.bytes : readFileSync(this.path);
    this.path = undefined;
    this.bytes = new Uint8Array(size);
    this.bytes.set(old.subarray(0, size));
  }
}

class DryFile implements DiskFile {
  readonly name: string;
  private readonly content: DryContent;
  /** The file on disk, if its content was unchanged when this one was opened. */
  private readonly source: RealFile | undefined;
  private isClosed = false;

  constructor(name: string, content: DryContent, source: RealFile | undefined) {
    this.name = name;
    this.content = content;
    this.source = source;
  }

  get size(): number {
    const { path, bytes } = this.content;
    return path === undefined ? bytes.length : (this.source?.size ?? 0);
  }

  async read(position: number, length: number): Promise<Uint8Array> {
    this.checkOpen();
    const { path, bytes } = this.content;
    if (path !== undefined && this.source !== undefined) return this.source.read(position, length);
    return bytes.slice(position, position + length);
  }

  write(position: number, bytes: Uint8Array): void {
    this.checkOpen();
    if (bytes.length === 0) return;
    this.content.resize(Math.max(this.size, position + bytes.length));
    this.content.bytes.set(bytes, position);
  }

  async sync(): Promise<void> {
    this.checkOpen();
  }

  async truncate(size: number): Promise<void> {
    this.checkOpen();
    this.content.resize(size);
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await this.source?.close();
  }

  private checkOpen(): void {
    if (this.isClosed) throw new DiskError("closed", `File ${this.name} is closed`);
  }
}
