/** Hashes and verifies passwords with scrypt, outside the main thread. */

import { createHmac, randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { RpcError } from "../service/rpc-error.ts";

/** 16 MiB, and about as long as etcd's bcrypt. Other costs need another prefix. */
const COST = 2 ** 14;
const PREFIX = "scrypt1";
const SALT_BYTES = 16;
const KEY_BYTES = 32;

/** Some seconds of work. */
const WAITING_MAX = 128;
const VERIFIED_MAX = 1000;

export class Passwords {
  /** Hashes run one at a time, since the log needs the threads of the pool, too. */
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  /** Checks that run or have passed. Clients sign in for each stream, and browsers each request. */
  readonly #verified = new Map<string, Promise<boolean>>();
  readonly #secret: Buffer = randomBytes(KEY_BYTES);
  readonly #cost: number;

  /** `cost` is scrypt's N, which only tests change. */
  constructor(cost: number = COST) {
    this.#cost = cost;
  }

  /** The text to store. Rejects with `RpcError` if too many wait. */
  async hash(password: string): Promise<string> {
    const salt = randomBytes(SALT_BYTES);
    const key = await this.#derive(password, salt);
    return [PREFIX, salt.toString("base64"), key.toString("base64")].join("$");
  }

  /** Takes as long if the user has no hash, or doesn't exist. Rejects like `hash`. */
  async verify(user: string, password: string, hash: string): Promise<boolean> {
    const given = JSON.stringify([user, password, hash]);
    const id = createHmac("sha256", this.#secret).update(given).digest("base64");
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
    const [prefix, salt = "", key = ""] = hash.split("$");
    const wanted = Buffer.from(key, "base64");
    const found = await this.#derive(password, Buffer.from(salt, "base64"));
    return prefix === PREFIX && wanted.length === KEY_BYTES && timingSafeEqual(found, wanted);
  }

  async #derive(password: string, salt: Buffer): Promise<Buffer> {
    if (this.#waiting >= WAITING_MAX) {
      throw new RpcError("resource-exhausted", "etcdserver: too many requests");
    }
    this.#waiting++;
    const key = this.#last.then(() => keyOf(password, salt, this.#cost));
    this.#last = key.catch(() => {});
    return await key.finally(() => this.#waiting--);
  }
}

function keyOf(password: string, salt: Buffer, N: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    scrypt(password, salt, KEY_BYTES, { N }, (error, key) =>
      error ? reject(error) : resolve(key),
    );
  });
}
