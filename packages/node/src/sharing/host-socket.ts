/**
 * The socket in a data directory at which the process that has the directory answers.
 *
 * A file with the member's address would outlive its process, and could then lead to another
 * cluster. A socket ends with its process, and its connections report that end at once. Its name
 * has the prefix of the directory's lock, so no release mistakes it for data, and the next owner
 * of the lock removes it after a crash.
 *
 * Where the file system has no sockets, the socket gets a name of the operating system. Any user
 * can connect to such a name, so the directory then has a file with a secret that callers send.
 */

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { LOCK_PREFIX, listening, removeClaim, shortPathTo } from "../disk/directory-claims.ts";
import { NAME_PREFIX } from "../disk/directory-lock.ts";
import type { DirectoryDisk } from "../disk/disk.ts";
import { FILE_MODE, namingOwner } from "../disk/permissions.ts";
import { codeOf } from "../system/error-code.ts";

export type LockedDirectory = Pick<DirectoryDisk, "dir" | "lockSpansContainers">;

const PREFIX = `${LOCK_PREFIX}.host-`;
const SECRET_MS_MAX = 5000;

/** Resolves with a function that removes the socket. The caller closes the connections. */
export async function listenAsHost(
  { dir, lockSpansContainers: hasSockets }: LockedDirectory,
  onCaller: (socket: Socket) => void,
): Promise<() => void> {
  const name = PREFIX + randomBytes(8).toString("hex");
  const secret = hasSockets ? undefined : randomBytes(16).toString("hex");
  const server = createServer((socket) => {
    socket.on("error", () => {}).unref();
    if (secret === undefined) onCaller(socket);
    else awaitSecret(socket, secret, onCaller);
  });
  // Accepting fails if the process is out of descriptors. The caller then connects again.
  server.on("error", () => {});
  const remove = (): void => {
    removeClaim(dir, name);
    server.close();
  };
  try {
    for (const stale of namesIn(dir)) removeClaim(dir, stale);
    if (secret === undefined) {
      await atShortPath(dir, name, (path) => listening(server, path));
      chmodSync(join(dir, name), FILE_MODE);
    } else {
      await listening(server, NAME_PREFIX + name);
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
    const socket = await connected(NAME_PREFIX + name);
    socket.write(secret);
    return socket;
  } catch (error) {
    if (codeOf(error) === "EACCES") throw namingOwner(error, dir);
    return undefined;
  }
}

function namesIn(dir: string): readonly string[] {
  return readdirSync(dir).filter((name) => name.startsWith(PREFIX));
}

async function connected(path: string): Promise<Socket> {
  const socket = connect(path).on("error", () => {});
  await once(socket, "connect");
  return socket;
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
