/** Node's wall clock and cryptography, for etcd's methods. */

import { createHash, createHmac, randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { arrivals, usableBytes } from "@holdfast/node";
import type { Host } from "./service/host.ts";

/** 16 MiB, and about as long as etcd's bcrypt. Stored hashes of another cost need a new prefix. */
const COST = 2 ** 14;

/** `cost` is scrypt's N, which only tests change. */
export function systemHost(cost: number = COST): Host {
  return {
    responsesBytesMax: usableBytes() / 8,
    date: () => Date.now(),
    arrivals,
    randomBytes,
    sha256: () => createHash("sha256"),
    hmac: (key, data) => createHmac("sha256", key).update(data).digest(),
    scrypt: (password, salt, bytes) =>
      new Promise((resolve, reject) => {
        scrypt(password, salt, bytes, { N: cost }, (error, key) =>
          error ? reject(error) : resolve(key),
        );
      }),
    timingSafeEqual,
  };
}
