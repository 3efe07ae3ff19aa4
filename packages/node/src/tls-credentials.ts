/** Reads the certificate, key and CA of this node, and tries them out before they are used. */

import { constants, createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { duplexPair } from "node:stream";
import {
  connect,
  createSecureContext,
  createServer,
  type SecureContext,
  type Server,
} from "node:tls";
import { messageOf } from "@holdfast/replica/internal";
import { TlsError } from "./network/errors.ts";
import { pathIn, textIn } from "./settings/written.ts";
import { chainFault, clientFault, expiryFault, nameFault } from "./tls/certificate.ts";
import { certificatesIn, chainOf, endOf, inOrder, isForServers, type Link } from "./tls/chain.ts";

/** With all curves, handshakes take twice as long in OpenSSL 3.0, which Node 20 has. */
const CURVES = process.versions.openssl.startsWith("3.0.") ? "X25519:P-256" : "auto";

/** For servers. A resumed session would skip the check of a certificate that has expired since. */
export const NO_RESUMPTION: { readonly secureOptions: number } = {
  secureOptions: constants.SSL_OP_NO_TICKET,
};

/** Names of PEM files. They are read again every second, and used if they have changed. */
export interface TlsOptions {
  /**
   * The certificate of this node, followed by any intermediate ones. A member's must be valid for
   * its host, and for both server and client authentication. A client's needs only the latter.
   */
  readonly certificateFile: string;
  /** The private key of the certificate, without a passphrase. */
  readonly keyFile: string;
  /** Root certificates of the CAs that sign those of the nodes. No others are trusted. */
  readonly caFile: string;
}

/** The content of the files. */
export interface Pem {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
}

export interface Credentials {
  readonly pem: Pem;
  readonly certificate: X509Certificate;
  /** From `certificate` to its root. */
  readonly chain: readonly Link[];
  /** The certificates in the CA file. */
  readonly trusted: readonly X509Certificate[];
  /** For outgoing connections. */
  readonly context: SecureContext;
  /** Secures the incoming connections that it is given. Doesn't listen. */
  readonly server: Server;
}

/** A port for clients may have no CA. */
type PemFiles = Omit<TlsOptions, "caFile"> & { readonly caFile?: string | undefined };

/** Throws `TlsError`. */
export async function readPem({ certificateFile, keyFile, caFile }: PemFiles): Promise<Pem> {
  try {
    const files = [certificateFile, keyFile, ...(caFile === undefined ? [] : [caFile])];
    const [cert, key, ca] = await Promise.all(
      files.map(async (file) => textIn(await readFile(pathIn(file)))),
    );
    return { cert: cert ?? "", key: key ?? "", ca: ca ?? "" };
  } catch (cause) {
    throw new TlsError(`A file can't be read: ${messageOf(cause)}`, { cause });
  }
}

/**
 * Throws `TlsError` if other nodes would refuse the certificate of a node with the host `host`, or
 * of a client if that is undefined, or if something is wrong with the files.
 */
export async function makeCredentials(
  pem: Pem,
  files: TlsOptions,
  host: string | undefined,
): Promise<Credentials> {
  const { certificateFile } = files;
  const certificate = checkPem(pem, files);
  const { context, server } = prepare({ ...pem, cert: inOrder(pem.cert) }, certificateFile);
  const wrongName = host && nameFault(certificate, [host]);
  if (wrongName) {
    const fault = `${wrongName}, the host of this node among the members`;
    throw new TlsError(`The certificate in ${certificateFile} ${fault}`);
  }
  const trusted = certificatesIn(pem.ca);
  const chain = chainOf([certificate, ...certificatesIn(pem.cert).slice(1)], trusted);
  const isMember = host !== undefined;
  const code = await tryOut(context, server, isMember);
  if (code === undefined) return { pem, certificate, chain, trusted, context, server };
  const culprit = code === "CERT_HAS_EXPIRED" ? soonestFirst(chain)[0] : undefined;
  const fault = isMember ? chainFault(code) : clientFault(code);
  throw new TlsError(`${describe(culprit, chain, files)} ${fault}`);
}

/**
 * For a port for clients, whose CAs needn't be those of its certificate. Returns the certificates
 * that must stay valid. Throws `TlsError` if no client could connect.
 */
export function checkServerPem(pem: Pem, files: PemFiles, now: number): readonly Link[] {
  const own = { certificate: checkPem(pem, files), isTrusted: false };
  const trusted = certificatesIn(pem.ca);
  const issuers = chainOf(certificatesIn(pem.cert), trusted).slice(1);
  const cas = trusted.map((certificate) => ({ certificate, isTrusted: true }));
  const lastCa = soonestFirst(cas).slice(-1);
  const links = [own, ...issuers, ...lastCa];
  const refuse = (link: Link, fault: string): never => {
    throw new TlsError(`${describe(link, links, files)} ${fault}`);
  };
  // Not the issuers: clients may know another path to their root.
  for (const link of [own, ...lastCa]) {
    if (endOf(link.certificate) < now) refuse(link, chainFault("CERT_HAS_EXPIRED"));
  }
  if (Date.parse(own.certificate.validFrom) > now) refuse(own, chainFault("CERT_NOT_YET_VALID"));
  if (!isForServers(own)) refuse(own, "must allow server authentication");
  return links;
}

/** Returns the certificate. Throws `TlsError` if a file has the wrong content. */
function checkPem(pem: Pem, files: PemFiles): X509Certificate {
  const { certificateFile, keyFile, caFile } = files;
  const certificate = parseCertificate(pem.cert, certificateFile);
  if (caFile !== undefined) parseCertificate(pem.ca, caFile);
  if (certificate.checkPrivateKey(parseKey(pem.key, keyFile))) return certificate;
  throw new TlsError(
    `The key in ${keyFile} doesn't belong to the certificate in ${certificateFile}`,
  );
}

/** A sentence about the certificate of the chain that expires first, of those that do so soon. */
export function expiryProblem(
  chain: readonly Link[],
  files: PemFiles,
  now: number,
): string | undefined {
  for (const link of soonestFirst(chain)) {
    const fault = expiryFault(link.certificate, now);
    if (fault !== undefined) return `${describe(link, chain, files)} ${fault}`;
  }
  return undefined;
}

function soonestFirst(chain: readonly Link[]): readonly Link[] {
  return [...chain].sort((a, b) => endOf(a.certificate) - endOf(b.certificate));
}

/** Names a link and its file. The default is the certificate of this node. */
function describe(link: Link | undefined, chain: readonly Link[], files: PemFiles): string {
  const { certificateFile, caFile } = files;
  if (link === undefined || link === chain[0]) return `The certificate in ${certificateFile}`;
  const subject = link.certificate.subject.replaceAll("\n", ", ");
  return `The CA "${subject}" in ${link.isTrusted ? caFile : certificateFile}`;
}

function prepare(pem: Pem, file: string): Pick<Credentials, "context" | "server"> {
  // All nodes run Holdfast, so they need no older version.
  const settings = { ...pem, minVersion: "TLSv1.3", ecdhCurve: CURVES } as const;
  try {
    return {
      context: createSecureContext(settings),
      // The transport checks `authorized`. Node itself would close the connection silently.
      server: createServer({
        ...settings,
        ...NO_RESUMPTION,
        requestCert: true,
        rejectUnauthorized: false,
      }),
    };
  } catch (cause) {
    throw new TlsError(`The certificate in ${file} can't be used: ${messageOf(cause)}`, { cause });
  }
}

/**
 * Connects the node with itself, in memory. Returns OpenSSL's code for what other nodes would
 * refuse (tls-3). Only a member's certificate is also verified as that of a server.
 */
function tryOut(
  secureContext: SecureContext,
  server: Server,
  isMember: boolean,
): Promise<string | undefined> {
  const [near, far] = duplexPair();
  return new Promise<string | undefined>((resolve) => {
    server.once("secureConnection", (socket) => {
      socket.on("error", () => {});
      resolve(socket.authorized ? undefined : String(socket.authorizationError));
    });
    const client = connect({
      socket: near,
      secureContext,
      rejectUnauthorized: isMember,
      checkServerIdentity: () => undefined,
    });
    client.on("error", (error: NodeJS.ErrnoException) => resolve(error.code ?? ""));
    server.emit("connection", far);
  }).finally(() => {
    server.removeAllListeners("secureConnection");
    near.destroy();
    far.destroy();
  });
}

function parseCertificate(text: string, file: string): X509Certificate {
  try {
    return new X509Certificate(text);
  } catch (cause) {
    throw new TlsError(`${file} has no certificate in PEM format`, { cause });
  }
}

function parseKey(text: string, file: string): KeyObject {
  try {
    return createPrivateKey(text);
  } catch (cause) {
    throw new TlsError(`${file} has no private key in PEM format without a passphrase`, { cause });
  }
}
