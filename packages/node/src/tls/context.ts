/** What all of Node's TLS contexts here have in common: whom they trust, and no shortcuts. */

import { constants } from "node:crypto";
import {
  createSecureContext,
  createServer,
  type SecureContextOptions,
  type Server,
  type TlsOptions,
} from "node:tls";
import { TlsError } from "../basics/network-errors.ts";
import { certificatesIn, isSelfIssued } from "./chain.ts";

/** The supported versions of Node that lack `allowPartialTrustChain`. */
const ONLY_ROOTS = /^22\.[678]\./;

/**
 * Options that trust each certificate in the text of a CA file, also an intermediate CA without its
 * root. Throws `TlsError` if they would trust nothing, or Node's own CAs.
 */
export function trustIn(
  ca: string,
  file: string,
  nodeVersion: string = process.versions.node,
): SecureContextOptions {
  const trusted = certificatesIn(ca);
  if (trusted.length === 0) throw new TlsError(`${file} has no certificate in PEM format`);
  if (ONLY_ROOTS.test(nodeVersion) && !trusted.some(isSelfIssued)) {
    throw new TlsError(
      `${file} has no root CA, and Node ${nodeVersion} can't trust an intermediate CA alone: use Node 22.9 or later`,
    );
  }
  return { ca, allowPartialTrustChain: true };
}

/**
 * Secures the connections that it is given, and doesn't listen. Each has one full handshake: a
 * resumed or renegotiated session would skip the checks of its certificate.
 */
export function serverWith(given: TlsOptions): Server {
  const secureOptions = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;
  const options = { ...given, secureOptions, honorCipherOrder: true };
  // `createServer` drops `allowPartialTrustChain` and takes no context, so its own is replaced.
  return Object.assign(createServer(options), { _sharedCreds: createSecureContext(options) });
}
