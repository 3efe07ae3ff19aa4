/** Hashes and verifies passwords with scrypt, outside the main thread. */

import type { Host } from "../service/host.ts";
import { RpcError } from "../service/rpc-error.ts";
import { mayMatchUnsealed } from "./old-data/unsealed-hash.ts";

const PREFIX = "scrypt1";
const SALT_BYTES = 16;
const KEY_BYTES = 32;

/** Some seconds of work. */
const WAITING_MAX = 128;
const VERIFIED_MAX = 1000;

interface Derived {
  readonly key: Buffer;
  /** Differs among passwords that have the same key. Its secret takes scrypt, and isn't stored. */
  readonly seal: Buffer;
}

export class Passwords {
  /** Hashes run one at a time, since the log needs the threads of the pool, too. */
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  /** Checks that run or have passed. Clients sign in for each stream, and browsers each request. */
  readonly #verified = new Map<string, Promise<boolean>>();
  readonly #secret: Buffer;
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
    this.#secret = host.randomBytes(KEY_BYTES);
  }

  /**
   * The text to store, which is empty for an empty password: nothing matches it. Rejects with
   * `RpcError` if too many wait.
   */
  async hash(password: string): Promise<string> {
    if (password === "") return "";
    const salt = this.#host.randomBytes(SALT_BYTES);
    const { key, seal } = await this.#derive(password, salt);
    return [PREFIX, ...[salt, key, seal].map((part) => part.toString("base64"))].join("$");
  }

  /** Takes as long if the user has no hash, or doesn't exist. Rejects like `hash`. */
  async verify(user: string, password: string, hash: string): Promise<boolean> {
    const given = JSON.stringify([user, password, hash]);
    const id = this.#host.hmac(this.#secret, given).toString("base64");
    const known = this.#verified.get(id);
    if (known !== undefined) return await known;
    const check = this.#matches(password, hash);
    this.#verified.set(id, check);
    if (!(await check.catch(() => false))) this.#verified.delete(id);
    const [oldest = ""] = this.#verified.keys();
    if (this.#verified.size > VERIFIED_MAX) this.#verified.delete(oldest);
    return await check;
  }

  async #matches(password: string, hash: string): Promise<boolean> {
    const [prefix, salt = "", key = "", seal] = hash.split("$");
    const found = await this.#derive(password, Buffer.from(salt, "base64"));
    const isExact =
      seal === undefined ? mayMatchUnsealed(password) : isSame(this.#host, found.seal, seal);
    return prefix === PREFIX && isSame(this.#host, found.key, key) && isExact;
  }

  async #derive(password: string, salt: Buffer): Promise<Derived> {
    if (this.#waiting >= WAITING_MAX) {
      throw new RpcError("resource-exhausted", "etcdserver: too many requests");
    }
    this.#waiting++;
    const derived = this.#last.then(() => derive(this.#host, password, salt));
    this.#last = derived.catch(() => {});
    return await derived.finally(() => this.#waiting--);
  }
}

async function derive(host: Host, password: string, salt: Buffer): Promise<Derived> {
  // A longer output of scrypt begins with the shorter one.
  const output = await host.scrypt(password, salt, 2 * KEY_BYTES);
  const seal = host.hmac(output.subarray(KEY_BYTES), Buffer.from(password, "utf16le"));
  return { key: output.subarray(0, KEY_BYTES), seal };
}

function isSame(host: Host, found: Buffer, base64: string): boolean {
  const wanted = Buffer.from(base64, "base64");
  return wanted.length === found.length && host.timingSafeEqual(found, wanted);
}
