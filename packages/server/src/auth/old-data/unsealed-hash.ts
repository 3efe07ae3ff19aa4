/** The password hashes that version 0.3 has stored. They have no seal. */

/** scrypt pads a password to this length with NUL, and replaces a longer one by its SHA-256. */
const BLOCK_BYTES = 64;

/**
 * Whether a password may match such a hash. Several passwords have the same key, so only the one
 * without padding and without half of a surrogate pair counts. An empty password never does.
 */
export function mayMatchUnsealed(password: string): boolean {
  const isPadded = password.endsWith("\0") && Buffer.byteLength(password) <= BLOCK_BYTES;
  return password !== "" && !isPadded && !/\p{Surrogate}/u.test(password);
}
