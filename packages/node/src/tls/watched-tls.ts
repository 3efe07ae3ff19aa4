/**
 * The TLS files of a port or a client, read again every second, and the connections that they have
 * admitted. A file that is broken, or half written, changes nothing.
 */

import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { messageOf } from "@holdfast/replica";
import { clearTimeout, setTimeout } from "../system/timers.ts";
import { allowedFault, chainFault } from "./certificate.ts";
import { certificatesIn, chainOf, fromDer, type Link, lapsedCaIn, presentedBy } from "./chain.ts";
import { type Contents, type Pem, type PemFiles, pemIn, readContents } from "./credentials.ts";
import { type Serial, serialsOf } from "./revocation-list.ts";
import { Revocations } from "./revocations.ts";
import type { TlsRules } from "./rules.ts";
import { listBlocksIn, readBytes } from "./tls-file.ts";

export interface Prepared {
  readonly pem: Pem;
  /** The certificates in the CA file. */
  readonly trusted: readonly X509Certificate[];
  /** Local chains that the other ends look up in the same revocation lists. */
  readonly revocable?: readonly (readonly Link[])[];
  /** A sentence about a certificate that expires soon. */
  readonly expiryProblem: (now: number) => string | undefined;
}

/** What reading the files again has found, if it differs from the last time. */
export interface Reload {
  /** What an operator must fix. */
  readonly problem: string | undefined;
  /** The problem isn't one of files that are just being replaced. */
  readonly isLasting: boolean;
  /** Other certificates or keys are in use. */
  readonly isRenewed: boolean;
  /** Entries of the revocation lists, if those have changed. */
  readonly revokedCount: number | undefined;
}

type Options = PemFiles & TlsRules;
/** Throws `TlsError` if the files can't be used. */
type Prepare<T> = (pem: Pem) => T | Promise<T>;

const RELOAD_MS = 1000;

export class WatchedTls<T extends Prepared> {
  /** For new connections. */
  current: T;
  readonly #options: Options;
  readonly #prepare: Prepare<T>;
  /** Open connections, if there is a revocation list. */
  readonly #admitted = new Map<TLSSocket, readonly Serial[]>();
  /** The file of revocation lists. Undefined while it is unusable. */
  #crl: Buffer | undefined;
  readonly #revocations: Revocations;
  /** What `current` was made from. */
  #contents: Contents;
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  private constructor(options: Options, prepare: Prepare<T>, contents: Contents, current: T) {
    this.#options = options;
    this.#prepare = prepare;
    this.#contents = contents;
    this.current = current;
    this.#revocations = new Revocations(options.crlFile ?? "");
    this.#trust(current);
  }

  /** Rejects with `TlsError`. */
  static async open<T extends Prepared>(
    options: Options,
    prepare: Prepare<T>,
  ): Promise<WatchedTls<T>> {
    const contents = await readContents(options);
    const prepared = await prepare(pemIn(contents, options));
    const watched = new WatchedTls(options, prepare, contents, prepared);
    await watched.#readLists();
    return watched;
  }

  /**
   * For a connection whose certificate OpenSSL has verified. Returns what else is wrong with that,
   * in words that fit after its name. Otherwise the socket is destroyed once it is revoked.
   */
  admit(socket: TLSSocket): string | undefined {
    const { crlFile, allowedCommonNames, allowedHosts } = this.#options;
    try {
      const lapse = lapsedCaIn(() => presentedBy(socket).map(fromDer), this.current.trusted);
      if (lapse !== undefined) return chainFault(lapse);
      if ((crlFile ?? allowedCommonNames ?? allowedHosts) === undefined) return undefined;
      const presented = presentedBy(socket).map(fromDer);
      const [certificate] = presented;
      if (certificate === undefined) return "is missing";
      const fault = allowedFault(certificate, this.#options);
      return fault ?? (crlFile && this.#follow(socket, chainOf(presented, this.current.trusted)));
    } catch (error) {
      return `can't be read: ${messageOf(error)}`;
    }
  }

  /** Reads the files after `delayMs`, and then every second until `close`. */
  watch(onChange: (reload: Reload) => void, delayMs = 0): void {
    this.#timer = setTimeout(async () => {
      const reload = await this.#reload();
      if (this.#isClosed) return;
      const { problem, isRenewed, revokedCount } = reload;
      if (isRenewed || revokedCount !== undefined || problem !== this.#problem) onChange(reload);
      this.#problem = problem;
      this.watch(onChange, RELOAD_MS);
    }, delayMs);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #follow(socket: TLSSocket, chain: readonly Link[]): string | undefined {
    // Otherwise a caller could hide a revoked CA by sending an unsigned copy with another serial.
    if (chain.at(-1)?.isTrusted !== true) return "must be followed by its CAs, in order";
    const serials = serialsOf(chain);
    const fault = this.#revocations.faultOf(serials);
    if (fault !== undefined) return fault;
    this.#admitted.set(socket, serials);
    socket.once("close", () => this.#admitted.delete(socket));
    return undefined;
  }

  /** Never rejects. A broken certificate doesn't hold up a revocation, nor the other way around. */
  async #reload(): Promise<Reload> {
    const previous = this.current;
    const broken: string[] = [];
    const keep = (what: string) => (error: unknown) =>
      void broken.push(`${messageOf(error)}; the previous ${what} stays in use`);
    await this.#readCertificates().catch(keep("certificate"));
    const revokedCount = await this.#readLists().catch(keep("list"));
    const lasting = this.#lastingProblems(Date.now());
    return {
      problem: [...broken, ...lasting].join(". ") || undefined,
      isLasting: broken.length === 0 && lasting.length > 0,
      isRenewed: this.current !== previous,
      revokedCount,
    };
  }

  async #readCertificates(): Promise<void> {
    const contents = await readContents(this.#options);
    if (isDeepStrictEqual(contents, this.#contents)) return;
    const prepared = await this.#prepare(pemIn(contents, this.#options));
    this.#trust(prepared);
    this.current = prepared;
    this.#contents = contents;
  }

  /** The CAs that follow the local certificate have often signed those of the other ends, too. */
  #trust({ trusted, pem }: T): void {
    if (this.#options.crlFile === undefined) return;
    this.#revocations.trust([...trusted, ...certificatesIn(pem.cert).slice(1)]);
  }

  /** Resolves with the number of entries if the file has changed. */
  async #readLists(): Promise<number | undefined> {
    const { crlFile } = this.#options;
    if (crlFile === undefined) return undefined;
    const previous = this.#crl;
    this.#crl = undefined;
    const bytes = await readBytes(crlFile);
    if (previous?.equals(bytes)) {
      this.#crl = previous;
      return undefined;
    }
    this.#revocations.read(await listBlocksIn(bytes, crlFile));
    this.#crl = bytes;
    for (const [socket, serials] of this.#admitted) {
      const fault = this.#revocations.faultOf(serials);
      if (fault !== undefined) socket.destroy(new Error(`its certificate ${fault}`));
    }
    return this.#revocations.count;
  }

  #lastingProblems(now: number): readonly string[] {
    const { crlFile } = this.#options;
    const { expiryProblem, revocable = [], pem } = this.current;
    const own = crlFile === undefined ? [] : revocable.map(serialsOf);
    const revoked = own.map((serials) => this.#revocations.faultOf(serials)).find(Boolean);
    return [
      expiryProblem(now),
      revoked && `According to ${crlFile}, the local certificate ${revoked}: replace it`,
      ...(this.#crl === undefined ? [] : this.#revocations.problems(now)),
      pem.unusedList && `${pem.unusedList}: put it into the file of revocation lists`,
    ].filter((problem) => typeof problem === "string");
  }
}
