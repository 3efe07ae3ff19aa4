/**
 * Mutual TLS 1.3 between processes that share a secret. Both ends show the certificate that follows
 * from that secret, and trust only its CA. A caller asks for the certificate's host name (SNI), so
 * a member that accepts several secrets knows which one to use. That name proves nothing.
 */

import type { Socket } from "node:net";
import {
  connect,
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
  type Server,
} from "node:tls";
import { assert } from "@holdfast/raft";
import { NO_SECRET } from "../settings/access.ts";
import { serverWith } from "../tls/context.ts";
import { certificateOfSecret, nameOfSecret, SECRET_DOMAIN } from "../tls/secret-certificate.ts";
import { ALERTS, mayBeHandshake } from "./handshake.ts";
import { isTls, peek, TlsHandshakes } from "./tls-accept.ts";
import {
  type Acceptance,
  type MemberCheck,
  PLAIN_TCP,
  type Target,
  type Transport,
} from "./transport.ts";

/** A secret, and what is derived from it when it is first used. That takes a few milliseconds. */
interface Entry {
  readonly secret: string;
  readonly name: string;
  context?: SecureContext;
  server?: Server;
}

/** Whoever has the secret counts as a member, on any host. */
export const HAS_SECRET: MemberCheck = () => undefined;

const REMEDY = "give it this member's HOLDFAST_SECRET, or let it connect through the directory";

/** The transport for a list of secrets, of which the first is used to dial. */
export function transportOfSecrets(secrets: readonly string[] = [NO_SECRET]): Transport {
  return secrets.every((one) => one === NO_SECRET) ? PLAIN_TCP : new SecretTransport(secrets);
}

export class SecretTransport implements Transport {
  readonly dialsWith: Transport["dialsWith"];
  readonly #entries: readonly Entry[];
  readonly #acceptsPlain: boolean;
  readonly #handshakes = new TlsHandshakes();

  constructor(secrets: readonly string[]) {
    this.dialsWith = secrets[0] === NO_SECRET ? "nothing" : "secret";
    this.#acceptsPlain = secrets.includes(NO_SECRET);
    this.#entries = secrets
      .filter((one) => one !== NO_SECRET)
      .map((secret) => ({ secret, name: nameOfSecret(secret) }));
  }

  connect(target: Target, onReady: () => void): Socket {
    // A connection that exists already leads through the data directory, whose mode guards it.
    if (this.dialsWith === "nothing" || target.socket !== undefined) {
      return PLAIN_TCP.connect(target, onReady);
    }
    const [entry] = this.#entries;
    assert(entry !== undefined, "SecretTransport: no secret");
    entry.context ??= createSecureContext(optionsOf(entry));
    const { host, port, lookup } = target;
    // Without `rejectUnauthorized`, the variable NODE_TLS_REJECT_UNAUTHORIZED would decide.
    const checks = { secureContext: entry.context, rejectUnauthorized: true };
    return connect({ host, port, lookup, servername: entry.name, ...checks }, onReady);
  }

  accept(socket: Socket, caller: Acceptance): void {
    // The directory tells the secret to whoever can use it.
    if (caller.hasDirectory) caller.ready(socket, HAS_SECRET);
    else {
      peek(socket, (first) =>
        isTls(first)
          ? this.#acceptTls(socket, first, caller)
          : this.#acceptPlain(socket, first, caller),
      );
    }
  }

  #acceptPlain(socket: Socket, first: Buffer, caller: Acceptance): void {
    if (this.#acceptsPlain) {
      caller.ready(socket);
      socket.resume();
    } else if (mayBeHandshake(first)) {
      socket.write(ALERTS.needsSecret);
      caller.refuse("no-secret", `it has no secret: ${REMEDY}`);
    } else caller.refuse("not-a-peer");
  }

  #acceptTls(socket: Socket, hello: Buffer, caller: Acceptance): void {
    const entry = this.#entries.find(({ name }) => hello.includes(name));
    if (entry === undefined) {
      socket.write(ALERTS.unknownSecret);
      const has = hello.includes(SECRET_DOMAIN) ? "another secret" : "TLS, and not the secret";
      caller.refuse("other-secret", `it has ${has}: ${REMEDY}`);
      return;
    }
    // This class checks `authorized`. Node itself would close the connection silently.
    const checks = { requestCert: true, rejectUnauthorized: false };
    entry.server ??= serverWith({ ...optionsOf(entry), ...checks });
    this.#handshakes.begin(entry.server, socket, (secured) => {
      if (secured.authorized) caller.ready(secured, HAS_SECRET);
      else caller.refuse("other-secret", `it can't prove that it has the secret: ${REMEDY}`);
    });
  }
}

function optionsOf({ secret }: Entry): SecureContextOptions {
  return { ...certificateOfSecret(secret), minVersion: "TLSv1.3", ecdhCurve: "X25519" };
}
