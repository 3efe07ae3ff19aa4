/** With TLS, only nodes with the right certificate reach a replica (fault:stranger). */

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect as connectTcp, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { connect, createServer, type TLSSocket, type TlsOptions } from "node:tls";
import { openTcpNetwork } from "@holdfast/node";
import { CertificateAuthority, type CertificateFiles, receiver } from "@holdfast/testkit";
import type { NetworkReport } from "holdfast/replica";
import { encodeHandshake } from "../src/network/handshake.ts";
import { deliver, PATIENT, station, tcpWorld, until } from "./tcp-world.ts";

const dir = mkdtempSync(join(tmpdir(), "holdfast-strangers-"));
after(() => rmSync(dir, { recursive: true }));
const ca = new CertificateAuthority(dir);
const otherCa = new CertificateAuthority(dir, "other-ca");
// Its chain has an intermediate, which members must accept from each other.
const member = new CertificateAuthority(dir, "member-ca", { parent: ca }).sign("member");
const clientCa = new CertificateAuthority(dir, "client-ca", { parent: ca, usage: "clientAuth" });
const expired = ca.sign("expired", { days: -1 });
const LIMITS = { ...PATIENT, tls: member };

function pem({ certificateFile, keyFile }: CertificateFiles): { cert: Buffer; key: Buffer } {
  return { cert: readFileSync(certificateFile), key: readFileSync(keyFile) };
}

/** Connects with TLS, and ignores errors. */
function visit(address: string, options: object): TLSSocket {
  const [host, port] = address.split(":");
  const to = { host, port: Number(port), rejectUnauthorized: false };
  return connect({ ...to, ...options }).on("error", () => {});
}

const HELLO_OF_TWO = encodeHandshake({ lane: "append", body: Uint8Array.of(2, 1) });

const REFUSED: readonly (readonly [string, object, string])[] = [
  ["without a certificate", {}, "it has no certificate"],
  ["with an expired certificate", pem(expired), "its certificate has expired, or a clock is wrong"],
  [
    "with a certificate of another CA",
    pem(otherCa.sign("foreign")),
    "its certificate isn't signed by the CA of this member",
  ],
  [
    "with the certificate of another host",
    pem(ca.sign("elsewhere", { names: "DNS:db9.example" })),
    "it says that it is member 2, but its certificate is for DNS:db9.example, not for 127.0.0.1",
  ],
  [
    "with a client's certificate for the right host",
    pem(ca.sign("client", { usage: "clientAuth" })),
    "it says that it is member 2, but its certificate is only for clients",
  ],
  [
    "with a certificate of a CA for clients",
    pem(clientCa.sign("unrestricted")),
    "it says that it is member 2, but its certificate is only for clients",
  ],
];

for (const [who, options, detail] of REFUSED) {
  test(`a caller ${who} never reaches the replica`, async () => {
    const reports: NetworkReport[] = [];
    const network = await openTcpNetwork({
      ...LIMITS,
      id: 1,
      listen: "127.0.0.1:0",
      peers: { 2: "127.0.0.1:1" },
      report: (report) => reports.push(report),
    });
    try {
      const greeted = (): never => assert.fail("the replica got the hello");
      network.start({ ...receiver(1), greeted });
      const caller = visit(network.address, options);
      caller.write(HELLO_OF_TWO);
      await once(caller, "close");
      const rejected = reports.filter((report) => report.kind === "rejected");
      assert.deepEqual(
        rejected.map((report) => [report.why, report.detail]),
        [["certificate", detail]],
      );
    } finally {
      await network.close();
    }
  });
}

const SERVERS: readonly (readonly [string, TlsOptions, string])[] = [
  ["with an expired certificate", pem(expired), "its certificate has expired, or a clock is wrong"],
  [
    "with an old version of TLS",
    { ...pem(member), maxVersion: "TLSv1.2" },
    "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION",
  ],
];

for (const [which, options, why] of SERVERS) {
  test(`a node doesn't connect to a server ${which}`, async () => {
    const world = await tcpWorld([1, 2], LIMITS);
    const server = createServer(options, () => assert.fail("it connected"));
    try {
      server.listen(Number(world.addressOf(2).split(":")[1]), "127.0.0.1");
      await once(server, "listening");
      const one = await station(world, 1);
      await until(() => one.reports.some((report) => "why" in report && report.why === why), why);
    } finally {
      server.close();
      await world.close();
    }
  });
}

test("callers that break off, send garbage or say nothing don't disturb two connected nodes", async () => {
  const world = await tcpWorld([1, 2], LIMITS);
  try {
    const one = await station(world, 1, { handshakeMs: 1000 });
    const two = await station(world, 2);
    await deliver(two, one, 1, "before");
    const [host, port] = world.addressOf(1).split(":");
    const call = (): Socket => connectTcp({ host, port: Number(port) }).on("error", () => {});
    const beginningOfTls = Buffer.from([0x16, 3, 1, 0, 200, 1, 0, 0, 196]);
    for (let length = 1; length <= 40; length++) {
      const garbled = call();
      const bytes = Buffer.concat([beginningOfTls, Buffer.alloc(40, length)], length);
      garbled.write(bytes, () => length % 2 === 0 && garbled.resetAndDestroy());
      const leaving = call();
      const options = length % 2 === 0 ? pem(member) : {};
      const secured = connect({ socket: leaving, rejectUnauthorized: false, ...options });
      secured.on("error", () => {});
      // The server sends a session when it has finished the handshake, too.
      secured.on(length % 4 === 0 ? "session" : "secureConnect", () => leaving.resetAndDestroy());
    }
    await once(call(), "close");
    assert.ok(one.reports.some((report) => "why" in report && report.why === "too-slow"));
    await deliver(two, one, 1, "after");
    assert.ok(!two.reports.some(({ kind }) => kind === "lost"));
  } finally {
    await world.close();
  }
});
