/** A folder for backups that outlasts all disks of the members, and that several may mount. */

import { type HostedBackups, partsOfName, type TargetFile } from "@holdfast/member/internal";
import { DiskError } from "@holdfast/replica";
import { SimDisk } from "@holdfast/virtual";
import type { Program } from "../library/world/program.ts";

export class BackupVolume {
  readonly disk: SimDisk = new SimDisk({ random: () => 0 });
  isMounted = true;
  isReadOnly = false;
  /** The time that a read of more than a header takes. */
  readMs = 1;
  /** These files haven't been copied here yet. */
  readonly hidden: Set<string> = new Set();
  readonly #damaged = new Set<string>();

  /** The backups that a restore could use. */
  get sound(): readonly string[] {
    return this.#names.filter((name) => name.endsWith(".snap") && !this.#damaged.has(name));
  }

  /** The highest `n` in the values `OWNER-n!` that the file has; 0 without any. */
  countIn(name: string, owner: string): number {
    const text = Buffer.from(this.disk.bytesOf(name)).toString("latin1");
    const counts = [...text.matchAll(new RegExp(`${owner}-(\\d+)!`, "g"))];
    return Math.max(0, ...counts.map(([, count]) => Number(count)));
  }

  damage(name: string): void {
    this.disk.flipBit(name, this.disk.bytesOf(name).length - 1, 0);
    this.#damaged.add(name);
  }

  /** As an operator would. */
  async moveAway(isMeant: (clusterId: number) => boolean): Promise<void> {
    const names = this.disk.names().filter((name) => isMeant(partsOfName(name)?.clusterId ?? 0));
    for (const name of names) await this.disk.remove(name);
  }

  /** Each call runs in the process, so it waits during a pause and never ends after a kill. */
  mountIn(program: Program, onRemove: (name: string) => void): HostedBackups["target"] {
    const { disk } = this;
    const run = async <T>(call: () => Promise<T>, ms = 1): Promise<T> => {
      await program.sleep(ms);
      if (!this.isMounted) throw new DiskError("not-found", "The volume isn't mounted");
      return await call();
    };
    const slowly = (file: TargetFile): TargetFile => ({
      name: file.name,
      get size() {
        return file.size;
      },
      read: (at, length) => run(() => file.read(at, length), at === 0 ? 1 : this.readMs),
      write: (at, bytes) => file.write(at, bytes),
      sync: () => run(() => file.sync()),
      close: () => file.close(),
    });
    const create = (name: string): Promise<TargetFile> =>
      this.isReadOnly ? Promise.reject(new DiskError("io", "Read-only")) : disk.create(name);
    return {
      list: () => run(async () => this.#names),
      open: (name) => run(() => disk.open(name)).then(slowly),
      create: (name) => run(() => create(name)).then(slowly),
      rename: (from, to) => run(() => disk.rename(from, to)),
      remove: (name) => run(() => disk.remove(name)).then(() => onRemove(name)),
      syncDirectory: () => run(() => disk.syncDirectory()),
    };
  }

  get #names(): readonly string[] {
    return this.disk.names().filter((name) => !this.hidden.has(name));
  }
}
