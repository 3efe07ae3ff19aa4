/** Makes real certificates with openssl, as an operator would. */

import { execFileSync } from "node:child_process";
import { appendFileSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Options of `openNode`. */
export interface CertificateFiles {
  readonly certificateFile: string;
  readonly keyFile: string;
  readonly caFile: string;
}

export interface CertificateOptions {
  /** Default: `IP:127.0.0.1`. */
  readonly names?: string;
  /** A certificate of -1 days expired yesterday. Default: 365, and 3650 for a CA. */
  readonly days?: number;
  /** Default: no restriction. */
  readonly usage?: "serverAuth" | "clientAuth";
}

interface AuthorityOptions extends Omit<CertificateOptions, "names"> {
  /** Makes it an intermediate CA. */
  readonly parent?: CertificateAuthority;
}

export class CertificateAuthority {
  /** Its certificate, followed by the intermediate ones above it. */
  readonly file: string;
  readonly #dir: string;
  readonly #keyFile: string;
  readonly #rootFile: string;

  /** Makes a CA with its files in `dir`. All roots have the same subject. */
  constructor(dir: string, name = "ca", { parent, days = 3650, usage }: AuthorityOptions = {}) {
    this.#dir = dir;
    this.file = join(dir, `${name}.crt`);
    this.#keyFile = join(dir, `${name}.key`);
    this.#rootFile = parent === undefined ? this.file : parent.#rootFile;
    const extensions = ["basicConstraints=critical,CA:TRUE", ...usageExtension(usage)];
    this.#issue(name, { subject: parent ? name : "Test CA", extensions, days }, parent);
  }

  /** Makes `NAME.crt`, with any intermediate certificates, and `NAME.key`, or replaces them. */
  sign(name: string, options: CertificateOptions = {}): CertificateFiles {
    const { names = "IP:127.0.0.1", days = 365, usage } = options;
    const extensions = ["basicConstraints=CA:FALSE", `subjectAltName=${names}`];
    extensions.push(...usageExtension(usage));
    return this.#issue(name, { subject: name, extensions, days }, this);
  }

  #issue(name: string, content: Content, issuer?: CertificateAuthority): CertificateFiles {
    const { subject, extensions, days } = content;
    const certificateFile = join(this.#dir, `${name}.crt`);
    const keyFile = join(this.#dir, `${name}.key`);
    const signer = issuer && ["-CA", issuer.file, "-CAkey", issuer.#keyFile];
    const request = ["req", "-newkey", "ed25519", "-nodes", "-keyout", keyFile];
    request.push("-subj", `/CN=${subject}`, ...extensions.flatMap((one) => ["-addext", one]));
    const output = ["-days", `${days}`, "-out", certificateFile];
    if (days > 0) openssl(...request, "-x509", ...(signer ?? []), ...output);
    else {
      // `req -x509` rejects an end in the past.
      const requestFile = join(this.#dir, `${name}.csr`);
      openssl(...request, "-out", requestFile);
      const input = ["-req", "-in", requestFile, "-copy_extensions", "copy"];
      openssl("x509", ...input, ...(signer ?? ["-key", keyFile]), ...output);
    }
    if (issuer !== undefined && issuer.file !== this.#rootFile) {
      appendFileSync(certificateFile, readFileSync(issuer.file));
    }
    return { certificateFile, keyFile, caFile: this.#rootFile };
  }
}

interface Content {
  readonly subject: string;
  readonly extensions: readonly string[];
  readonly days: number;
}

function usageExtension(usage: CertificateOptions["usage"]): readonly string[] {
  return usage === undefined ? [] : [`extendedKeyUsage=${usage}`];
}

function openssl(...args: readonly string[]): void {
  execFileSync("openssl", args, { stdio: "pipe" });
}
