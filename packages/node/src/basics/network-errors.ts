/** Errors when a network opens: the address or the files for TLS can't be used. */

import { shareClasses } from "@holdfast/raft";

export { AddressError } from "@holdfast/member";

/**
 * Another program listens on this address. Stop it, or choose another address.
 *
 * @example
 * ```ts
 * if (error instanceof AddressInUseError) console.error(`Free the port of ${error.address}`);
 * ```
 */
export class AddressInUseError extends Error {
  readonly code = "ADDRESS_IN_USE";
  readonly address: string;

  constructor(address: string, options?: { readonly cause: unknown }) {
    super(`Address ${address} is in use: stop the other program, or use another port`, options);
    this.name = "AddressInUseError";
    this.address = address;
  }
}

/**
 * The certificate, key or CA in the option `tls` can't be used. The message names the file and says
 * what is wrong with it. Replace the file.
 *
 * @example
 * ```ts
 * if (error instanceof TlsError) console.error(error.message);
 * ```
 */
export class TlsError extends Error {
  readonly code = "TLS_UNUSABLE";

  constructor(message: string, options?: { readonly cause: unknown }) {
    super(message, options);
    this.name = "TlsError";
  }
}

shareClasses({ AddressInUseError, TlsError });
