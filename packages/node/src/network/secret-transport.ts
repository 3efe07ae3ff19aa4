/**
 * Mutual TLS 1.3 between processes that share a secret. Both ends show the certificate that follows
 * from that secret, and trust only its CA. A caller asks for the certificate's host name (SNI), so
 * a member that accepts several secrets knows which one to use. That name proves nothing.
 */

import type { Socket } from "node:net";
import { connect, createSecureContext, type SecureContext, type Server } from "node:tls";
import { assert } from "@holdfast/raft";
import { NO_SECRET } from "../settings/access.ts";
import { serverWith } from "../tls/context.ts";
import { certificateOfSecret, nameOfSecret } from "../tls/secret-certificate.ts";
import { ALERTS } from "./handshake.ts";
import { isTls, peek, secure } from "./tls-accept.ts";
import {
  type Acceptance,
  type MemberCheck,
  PLAIN_TCP,
  type Target,
  type Transport,
} from "./transport.ts";

/** Whoever has the secret counts as a member, on any host. */
export const HAS_SECRET: MemberCheck = () => undefined;

/** Deriving a context takes milliseconds. A thousand clients in one process share this one. */
let latest: { readonly secret: string; readonly context: SecureContext } | undefined;

const PROTOCOL = { minVersion: "TLSv1.3", ecdhCurve: "X25519" } as const;
const REMEDY = "give it this member's HOLDFAST_SECRET, or let it connect through the directory";

/** The transport for a list of secrets, of which the first is used to dial. */
export function transportOfSecrets(secrets: readonly string[] = [NO_SECRET]): Transport {
  return secrets.every((one) => one === NO_SECRET) ? PLAIN_TCP : new SecretTransport(secrets);
}

export class SecretTransport implements Transport {
  readonly dialsWith: Transport["dialsWith"];
  /** The secrets by their host names, in the order of the list. */
  readonly #secrets: ReadonlyMap<string, string>;
  readonly #contexts = new Map<string, SecureContext>();
  readonly #acceptsPlain: boolean;
  #server: Server | undefined;

  constructor(list: readonly string[]) {
    this.dialsWith = list[0] === NO_SECRET ? "nothing" : "secret";
    this.#acceptsPlain = list.includes(NO_SECRET);
    const secrets = list.filter((one) => one !== NO_SECRET);
    this.#secrets = new Map(secrets.map((secret) => [nameOfSecret(secret), secret]));
  }

  connect(target: Target, onReady: () => void): Socket {
    // A connection that exists already leads through the data directory, whose mode guards it.
    if (this.dialsWith === "nothing" || target.socket !== undefined) {
      return PLAIN_TCP.connect(target, onReady);
    }
    const [servername = ""] = this.#secrets.keys();
    const secureContext = this.#contextOf(servername);
    assert(secureContext !== undefined, "SecretTransport: no secret");
    const { host, port, lookup } = target;
    // Without `rejectUnauthorized`, the variable NODE_TLS_REJECT_UNAUTHORIZED would decide.
    const checks = { servername, secureContext, rejectUnauthorized: true };
    return connect({ host, port, lookup, ...checks }, onReady);
  }

  accept(socket: Socket, caller: Acceptance): void {
    // The directory tells the secret to whoever can use it.
    if (caller.hasDirectory) caller.ready(socket, HAS_SECRET);
    // A peek slows down large writes, so it is only for a port that takes both kinds of callers.
    // Deno needs it too, as it would hang up on a plain caller before that is told the reason.
    else if (!this.#acceptsPlain && !("deno" in process.versions)) this.#secure(socket, caller);
    else {
      peek(socket, (first) => {
        if (isTls(first)) this.#secure(socket, caller);
        else if (this.#acceptsPlain) caller.ready(socket.resume());
        else refusePlain(socket, caller);
      });
    }
  }

  #secure(socket: Socket, caller: Acceptance): void {
    // The server has no certificate of its own, so it shows none to a caller that lacks the name.
    this.#server ??= serverWith({
      ...PROTOCOL,
      SNICallback: (name, use) => use(null, this.#contextOf(name)),
      requestCert: true,
      // This class checks `authorized`. Node itself would close the connection silently.
      rejectUnauthorized: false,
    });
    secure(this.#server, socket, {
      secured: (secured) => {
        if (secured.authorized) caller.ready(secured, HAS_SECRET);
        else caller.refuse("other-secret", `it can't prove that it has the secret: ${REMEDY}`);
      },
      failed: (error) => refuse(socket, caller, error),
    });
  }

  /** Undefined if no secret of the list has this host name. */
  #contextOf(name: string): SecureContext | undefined {
    const [secret, known] = [this.#secrets.get(name), this.#contexts.get(name)];
    if (secret === undefined || known !== undefined) return known;
    if (latest?.secret !== secret) {
      const context = createSecureContext({ ...PROTOCOL, ...certificateOfSecret(secret) });
      latest = { secret, context };
    }
    this.#contexts.set(name, latest.context);
    return latest.context;
  }
}

/** Reports a failed handshake, unless the caller has only gone away. */
function refuse(socket: Socket, caller: Acceptance, error: NodeJS.ErrnoException): void {
  const { code = "" } = error;
  if (!code.startsWith("ERR_SSL_")) return;
  if (code === "ERR_SSL_HTTP_REQUEST") caller.refuse("not-a-peer");
  // Node closes the connection only after this event, and sends no alert of its own.
  else if (code === "ERR_SSL_WRONG_VERSION_NUMBER") refusePlain(socket, caller);
  else caller.refuse("other-secret", `it has another secret, or a certificate: ${REMEDY}`);
}

function refusePlain(socket: Socket, caller: Acceptance): void {
  socket.write(ALERTS.needsSecret);
  // Those releases have no secret, and their handshake can't be read once TLS has taken it.
  const ifOld = "if it runs Holdfast 0.10 or earlier, upgrade it";
  caller.refuse("no-secret", `it has no secret: ${REMEDY}; ${ifOld}`);
}
