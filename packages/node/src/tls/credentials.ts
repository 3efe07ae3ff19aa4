/** Reads the certificate, key and CA of this node, and tries them out before they are used. */

import { X509Certificate } from "node:crypto";
import { duplexPair } from "node:stream";
import {
  connect,
  createSecureContext,
  type SecureContext,
  type Server,
  type TLSSocket,
} from "node:tls";
import { assert } from "@holdfast/raft";
import { messageOf } from "@holdfast/replica";
import { TlsError } from "../basics/network-errors.ts";
import {
  chainFault,
  clientFault,
  expiryFault,
  nameFault,
  namesHost,
  serverFault,
} from "./certificate.ts";
import {
  certificatesIn,
  chainOf,
  endOf,
  inOrder,
  isForServers,
  type Link,
  lapsedCaIn,
} from "./chain.ts";
import { serverWith, trustIn } from "./context.ts";
import { protocolOf, type TlsRules } from "./rules.ts";
import {
  certificatesOf,
  pairOf,
  parseTlsFile,
  readBytes,
  type TlsFile,
  unusedListIn,
} from "./tls-file.ts";

/**
 * With all groups, handshakes take twice as long in OpenSSL 3.0, which Node 20 has. In TLS 1.2, the
 * curves of certificates must be among them.
 */
const CURVES = process.versions.openssl.startsWith("3.0.") ? "X25519:P-256:P-384:P-521" : "auto";
/**
 * What members use in TLS 1.2 by default: forward secrecy, and no CBC. Each suite has its full
 * name, because Deno doesn't know OpenSSL's patterns.
 */
const PEER_CIPHERS = ["AES256-GCM-SHA384", "AES128-GCM-SHA256", "CHACHA20-POLY1305"]
  .map((cipher) => `ECDHE-ECDSA-${cipher}:ECDHE-RSA-${cipher}`)
  .join(":");

/** Files in PEM or DER. They are read again every second, and used if they have changed. */
export interface TlsOptions extends TlsRules {
  /**
   * The certificate of this node, followed by any intermediate ones. A member's must be valid for
   * its host, and for both server and client authentication. A client's needs only the latter.
   */
  readonly certificateFile: string;
  /** The private key of the certificate, without a passphrase. */
  readonly keyFile: string;
  /** The CAs that sign the certificates of the nodes, roots or not. No others are trusted. */
  readonly caFile: string;
  /**
   * A certificate for outgoing connections, so that each needs only one usage. A member that has
   * one takes a certificate that is only for clients as that of a member, too: see the guide.
   */
  readonly clientCertificateFile?: string | undefined;
  /** The private key of that certificate. */
  readonly clientKeyFile?: string | undefined;
}

/** The option `tls` as the network gets it. Programs can set only `TlsOptions`. */
export interface InternalTlsOptions extends TlsOptions {
  /** With discovery: a certificate for this name is that of a member on any host. */
  readonly sharedName?: string | undefined;
}

/** The content of the files, as Node takes it. Each key belongs to its certificate. */
export interface Pem {
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
  readonly client: { readonly cert: string; readonly key: string } | undefined;
  /** A sentence about a revocation list in one of these files. */
  readonly unusedList: string | undefined;
}

/** The bytes of the files, by their names. */
export type Contents = ReadonlyMap<string, Buffer>;

export interface Credentials {
  readonly pem: Pem;
  readonly certificate: X509Certificate;
  /** The one for outgoing connections, if there are two. */
  readonly clientCertificate: X509Certificate | undefined;
  /** From each of them to its trusted CA. */
  readonly revocable: readonly (readonly Link[])[];
  /** A sentence about a certificate of those chains that expires soon. */
  readonly expiryProblem: (now: number) => string | undefined;
  /** The certificates in the CA file. */
  readonly trusted: readonly X509Certificate[];
  /** For outgoing connections. */
  readonly context: SecureContext;
  /** Secures the incoming connections that it is given. Doesn't listen. */
  readonly server: Server;
}

/** A port for clients may have no CA. */
export type PemFiles = Omit<TlsOptions, "caFile"> & { readonly caFile?: string | undefined };

/** A certificate with its key, for one direction or both. */
interface Identity {
  readonly files: PemFiles;
  readonly certificate: X509Certificate;
  readonly chain: readonly Link[];
  /** As Node takes them. */
  readonly pair: { readonly cert: string; readonly key: string };
}

/** Rejects with `TlsError`. */
export async function readContents(files: PemFiles): Promise<Contents> {
  const { certificateFile, keyFile, caFile, clientCertificateFile, clientKeyFile } = files;
  const names = new Set([certificateFile, keyFile, caFile, clientCertificateFile, clientKeyFile]);
  const given = [...names].filter((name) => name !== undefined);
  return new Map(
    await Promise.all(given.map(async (name) => [name, await readBytes(name)] as const)),
  );
}

/** Throws `TlsError` if a file has the wrong content. */
export function pemIn(contents: Contents, files: PemFiles): Pem {
  const { certificateFile, keyFile, caFile, clientCertificateFile, clientKeyFile, crlFile } = files;
  const parsed = Array.from(contents, ([name, bytes]) => parseTlsFile(bytes, name));
  const file = (name: string | undefined): TlsFile => {
    const found = parsed.find((one) => one.name === name);
    assert(found !== undefined, "pemIn: a file wasn't read");
    return found;
  };
  return {
    ...pairOf(file(certificateFile), file(keyFile)),
    ca: caFile === undefined ? "" : certificatesOf(file(caFile)),
    client:
      clientCertificateFile === undefined
        ? undefined
        : pairOf(file(clientCertificateFile), file(clientKeyFile)),
    unusedList: parsed
      .filter(({ name }) => name !== crlFile)
      .map(unusedListIn)
      .find(Boolean),
  };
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
  const isMember = host !== undefined;
  const trusted = certificatesIn(pem.ca);
  const serving = identityOf(pem, files, trusted);
  const { clientCertificateFile: certificateFile = "", clientKeyFile: keyFile = "" } = files;
  const clientFiles = { certificateFile, keyFile, caFile: files.caFile };
  const separate = pem.client && identityOf({ ...pem, ...pem.client }, clientFiles, trusted);
  const dialing = separate ?? serving;
  const { context, server } = prepare(serving, dialing, pem.ca, files, isMember);
  if (isMember) {
    checkHost(serving, host);
    if (separate !== undefined && namesHost(separate.certificate)) checkHost(separate, host);
  }
  const { asServer, asClient } = await tryOut(context, server, files);
  const lapseOf = ({ pair }: Identity) => lapsedCaIn(() => certificatesIn(pair.cert), trusted);
  const isForBoth = isMember && separate === undefined;
  if (isMember)
    checkVerified(serving, asServer ?? lapseOf(serving), isForBoth ? chainFault : serverFault);
  checkVerified(dialing, asClient ?? lapseOf(dialing), isForBoth ? chainFault : clientFault);
  const identities = separate === undefined ? [serving] : [serving, separate];
  return {
    pem,
    certificate: serving.certificate,
    clientCertificate: separate?.certificate,
    revocable: identities.map(({ chain }) => chain),
    expiryProblem: (now) =>
      identities.map((one) => expiryProblem(one.chain, one.files, now)).find(Boolean),
    trusted,
    context,
    server,
  };
}

/**
 * For a port for clients, whose CAs needn't be those of its certificate. Throws `TlsError` if no
 * client could connect.
 */
export function checkServerPem(
  pem: Pem,
  files: PemFiles,
  now: number,
): Pick<Credentials, "pem" | "trusted" | "expiryProblem"> {
  const own = { certificate: new X509Certificate(pem.cert), isTrusted: false };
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
  if (!isForServers(own)) refuse(own, serverFault("INVALID_PURPOSE"));
  return { pem, trusted, expiryProblem: (later) => expiryProblem(links, files, later) };
}

function identityOf(pem: Pem, files: PemFiles, trusted: readonly X509Certificate[]): Identity {
  const certificate = new X509Certificate(pem.cert);
  const chain = chainOf([certificate, ...certificatesIn(pem.cert).slice(1)], trusted);
  return { files, certificate, chain, pair: { cert: inOrder(pem.cert), key: pem.key } };
}

function checkHost({ certificate, files }: Identity, host: string): void {
  const wrongName = nameFault(certificate, [host]);
  if (wrongName === undefined) return;
  const fault = `${wrongName}, this member's host in the list of members`;
  throw new TlsError(`The certificate in ${files.certificateFile} ${fault}`);
}

/** `code` is OpenSSL's, if it has refused the certificate. */
function checkVerified(
  { chain, files }: Identity,
  code: string | undefined,
  faultOf: (code: string) => string,
): void {
  if (code === undefined) return;
  const culprit = code === "CERT_HAS_EXPIRED" ? soonestFirst(chain)[0] : undefined;
  throw new TlsError(`${describe(culprit, chain, files)} ${faultOf(code)}`);
}

/** A sentence about the certificate of the chain that expires first, of those that do so soon. */
function expiryProblem(chain: readonly Link[], files: PemFiles, now: number): string | undefined {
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

function prepare(
  serving: Identity,
  dialing: Identity,
  ca: string,
  options: TlsOptions,
  isMember: boolean,
): Pick<Credentials, "context" | "server"> {
  const protocol = protocolOf(options);
  // All members run Holdfast, so they need no older version. Clients follow what members allow.
  const isLatest = isMember && (options.minVersion ?? options.cipherSuites) === undefined;
  const shared = {
    ...trustIn(ca, options.caFile),
    ...(isMember && { ciphers: PEER_CIPHERS }),
    ...protocol,
    ...(isLatest && { minVersion: protocol.maxVersion }),
    ecdhCurve: CURVES,
  };
  // The transport checks `authorized`. Node itself would close the connection silently.
  const accepted = { ...shared, requestCert: true, rejectUnauthorized: false };
  return {
    context: using(dialing, (pair) => createSecureContext({ ...shared, ...pair })),
    server: using(serving, (pair) => serverWith({ ...accepted, ...pair })),
  };
}

function using<T>({ files, pair }: Identity, make: (pair: Identity["pair"]) => T): T {
  try {
    return make(pair);
  } catch (cause) {
    const file = files.certificateFile;
    throw new TlsError(`The certificate in ${file} can't be used: ${messageOf(cause)}`, { cause });
  }
}

/**
 * Connects the node with itself, in memory. Returns OpenSSL's codes for what other nodes would
 * refuse in each role (tls-3). Rejects with `TlsError` if the handshake fails before that.
 */
async function tryOut(
  secureContext: SecureContext,
  server: Server,
  { certificateFile }: TlsOptions,
): Promise<Record<"asServer" | "asClient", string | undefined>> {
  const [near, far] = duplexPair();
  const client = connect({
    socket: near,
    secureContext,
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  const verdictOf = (socket: TLSSocket): string | undefined =>
    socket.authorized ? undefined : String(socket.authorizationError);
  try {
    const accepted = await new Promise<TLSSocket>((resolve, reject) => {
      const secured = new Promise<TLSSocket>((done) => server.once("secureConnection", done));
      client.on("error", reject).once("secureConnect", () => secured.then(resolve));
      server.once("tlsClientError", reject).emit("connection", far);
    });
    accepted.on("error", () => {});
    return { asServer: verdictOf(client), asClient: verdictOf(accepted) };
  } catch (cause) {
    const { code = "" } = cause as NodeJS.ErrnoException;
    const fault = /NO_SHARED_CIPHER|HANDSHAKE_FAILURE/.test(code)
      ? "has a type of key that fits none of the cipher suites"
      : chainFault(code);
    throw new TlsError(`The certificate in ${certificateFile} ${fault}`, { cause });
  } finally {
    server.removeAllListeners("secureConnection").removeAllListeners("tlsClientError");
    near.destroy();
    far.destroy();
  }
}
