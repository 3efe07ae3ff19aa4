/**
 * The socket in a data directory at which the process that has the directory answers.
 *
 * A file with the member's address would outlive its process, and could then lead to another
 * cluster. A socket ends with its process, and its connections report that end at once. Its name
 * has the prefix of the directory's lock, so no release mistakes it for data, and the next owner
 * of the lock removes it after a crash.
 *
 * Only those who can read the data may connect. Usually the mode of the socket ensures that. In
 * three cases it can't, and a file with a secret that callers must send takes the socket's name:
 *
 * - The file system has no sockets. The socket then gets a name of the operating system.
 * - The mode of a socket can't be set, as in a folder that a Mac shares with containers. The socket
 *   then stays in the directory under another name, where other containers can reach it.
 * - The umask and the directory let others connect before that mode is set. The socket then stays
 *   under that other name too.
 */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import { createForOwner, giveToOwner } from "../disk/data-owner.ts";
import { LOCK_PREFIX, listening, removeClaim, shortPathTo } from "../disk/directory-claims.ts";
import type { DirectoryDisk } from "../disk/disk.ts";
import { FILE_MODE, namingOwner } from "../disk/permissions.ts";
import { systemPathsOf } from "../disk/system-names.ts";
import { codeOf } from "../system/error-code.ts";

export type LockedDirectory = Pick<DirectoryDisk, "dir" | "lockSpansContainers">;

const PREFIX = `${LOCK_PREFIX}.host-`;
/** The name of the socket until it has its mode and owner, and forever if it gets no mode. */
const DOOR_PREFIX = `${LOCK_PREFIX}.door-`;
/** Ends the name if the host is a worker. Unlike a notice, it can be read during a freeze. */
const OF_WORKER = ".share";
const SECRET_MS_MAX = 5000;

/** Resolves with a function that removes the socket. The caller closes the connections. */
export async function listenAsHost(
  { dir, lockSpansContainers: hasSockets }: LockedDirectory,
  onCaller: (socket: Socket) => void,
  isWorker = false,
): Promise<() => void> {
  const name = PREFIX + randomBytes(8).toString("hex") + (isWorker ? OF_WORKER : "");
  const door = doorOf(name);
  let secret: string | undefined = randomBytes(16).toString("hex");
  const servers: Server[] = [];
  const listen = (path: string): Promise<void> => {
    const server = createServer((socket) => {
      socket.on("error", () => {}).unref();
      if (secret === undefined) onCaller(socket);
      else awaitSecret(socket, secret, onCaller);
    });
    // Accepting fails if the process is out of descriptors. The caller then connects again.
    servers.push(server.on("error", () => {}));
    return listening(server, path);
  };
  const remove = (): void => {
    for (const one of [name, door]) removeClaim(dir, one);
    for (const server of servers) server.close();
  };
  try {
    for (const stale of [...namesIn(dir), ...namesIn(dir, DOOR_PREFIX)]) removeClaim(dir, stale);
    if (hasSockets) await atShortPath(dir, door, listen);
    if (hasSockets && restrict(dir, join(dir, door))) {
      secret = undefined;
      renameSync(join(dir, door), join(dir, name));
    } else {
      if (!hasSockets) for (const path of await systemPathsOf(name)) await listen(path);
      createForOwner(join(dir, name));
      writeFileSync(join(dir, name), secret, { mode: FILE_MODE });
    }
    return remove;
  } catch (error) {
    remove();
    throw error;
  }
}

/**
 * Connects without changing or locking anything. Resolves with undefined if no process listens,
 * and rejects if this user may not read the directory.
 */
export async function dialHost(dir: string): Promise<Socket | undefined> {
  try {
    const [name] = namesIn(dir);
    if (name === undefined) return undefined;
    if (!statSync(join(dir, name)).isFile()) return await atShortPath(dir, name, connected);
    const secret = readFileSync(join(dir, name));
    const socket = existsSync(join(dir, doorOf(name)))
      ? await atShortPath(dir, doorOf(name), connected)
      : await connectedByName(name);
    socket?.write(secret);
    return socket;
  } catch (error) {
    if (codeOf(error) === "EACCES") throw namingOwner(error, dir);
    return undefined;
  }
}

/** Whether the process that has the directory is a worker. False if that can't be known. */
export function isHostWorker(dir: string): boolean {
  try {
    return namesIn(dir).some((name) => name.endsWith(OF_WORKER));
  } catch {
    return false;
  }
}

/** Leaves the socket to the owner of the data. Returns false if others can't be kept out. */
function restrict(dir: string, path: string): boolean {
  try {
    // Whoever has connected before the change of the mode is still accepted afterwards.
    const wasOpen = (statSync(path).mode & 0o022) !== 0 && (statSync(dir).mode & 0o011) !== 0;
    chmodSync(path, FILE_MODE);
    return !wasOpen;
  } catch {
    return false;
  } finally {
    giveToOwner(path);
  }
}

function doorOf(name: string): string {
  return DOOR_PREFIX + name.slice(PREFIX.length);
}

function namesIn(dir: string, prefix: string = PREFIX): readonly string[] {
  return readdirSync(dir).filter((name) => name.startsWith(prefix));
}

async function connected(path: string): Promise<Socket> {
  const socket = connect(path).on("error", () => {});
  await once(socket, "connect");
  return socket;
}

/** Resolves with undefined if no process listens at this name of the operating system. */
async function connectedByName(name: string): Promise<Socket | undefined> {
  for (const path of await systemPathsOf(name)) {
    const socket = await connected(path).catch(() => undefined);
    if (socket !== undefined) return socket;
  }
  return undefined;
}

async function atShortPath<T>(
  dir: string,
  name: string,
  use: (path: string) => Promise<T>,
): Promise<T> {
  const short = shortPathTo(dir);
  return await use(join(short.path, name)).finally(() => short.close());
}

function awaitSecret(socket: Socket, secret: string, onCaller: (socket: Socket) => void): void {
  socket.setTimeout(SECRET_MS_MAX, () => socket.destroy());
  socket.once("readable", () => {
    if (String(socket.read(secret.length)) === secret) onCaller(socket.setTimeout(0));
    else socket.destroy();
  });
}
