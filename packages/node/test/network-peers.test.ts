/** Peers over TCP: lost and dead connections, full queues, wrong addresses, moves. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { openTcpNetwork } from "@holdfast/node";
import { receiver } from "@holdfast/testkit";
import {
  AddressError,
  AddressInUseError,
  type LaneStats,
  type NetworkReport,
} from "holdfast/replica";
import { encodeHandshake, HandshakeReader } from "../src/network/handshake.ts";
import {
  deliver,
  isConnected,
  PATIENT,
  type Station,
  station,
  type TcpWorld,
  tcpWorld,
  until,
} from "./tcp-world.ts";

async function inWorld(body: (world: TcpWorld) => Promise<void>): Promise<void> {
  const world = await tcpWorld([1, 2, 3]);
  try {
    await body(world);
  } finally {
    await world.close();
  }
}

function appendLane({ network }: Station, peer: number): LaneStats {
  const stats = network.stats().find((one) => one.peer === peer);
  assert.ok(stats !== undefined);
  return stats.sending.append;
}

/** Listens on the address of node 2, accepts every hello, and then calls `then`. */
async function fakeNodeTwo(world: TcpWorld, then: (socket: Socket) => void): Promise<Server> {
  const welcome = encodeHandshake({ lane: "vote", body: Uint8Array.of(2, 1) });
  const server = createServer((socket) => {
    socket.on("error", () => {});
    socket.once("data", (hello: Buffer) => {
      assert.ok(new HandshakeReader().push(hello) !== undefined);
      socket.write(welcome);
      then(socket);
    });
  });
  const [host, port] = world.addressOf(2).split(":");
  server.listen(Number(port), host);
  await once(server, "listening");
  return server;
}

test("openTcpNetwork: an address in use is named in the error", async () => {
  await inWorld(async (world) => {
    await world.open(1);
    await assert.rejects(world.open(1), (error) => {
      return (
        error instanceof AddressInUseError &&
        error.code === "ADDRESS_IN_USE" &&
        error.address === world.addressOf(1) &&
        error.message.includes(world.addressOf(1))
      );
    });
  });
});

test("openTcpNetwork: an invalid address, or one of another machine, is named in the error", async () => {
  const open = (listen: string, peer = "127.0.0.1:1"): Promise<unknown> =>
    openTcpNetwork({ id: 1, listen, peers: { 2: peer } });
  const names =
    (address: string) =>
    (error: unknown): boolean =>
      error instanceof AddressError &&
      error.code === "ADDRESS_UNUSABLE" &&
      error.address === address &&
      error.message.includes(address);
  for (const address of ["", "7001", "host:", "host:x", "a:b:7001", "[::1]", "host:65536"]) {
    await assert.rejects(open(address), names(address), address);
    await assert.rejects(open("127.0.0.1:0", address), names(address), address);
  }
  await assert.rejects(open("192.0.2.1:7001"), names("192.0.2.1:7001"));
});

test("TcpNetwork: a lost peer is reported once, not once per lane or per attempt", async () => {
  await inWorld(async (world) => {
    const [one, two] = [await station(world, 1), await station(world, 2)];
    await station(world, 3);
    await until(() => isConnected(one, 2) && isConnected(one, 3), "connected");
    one.unreachable.length = 0;
    await two.network.close();
    await until(() => one.unreachable.length > 0, "the report");
    await sleep(150);
    assert.deepEqual(one.unreachable, [2]);
    const lost = one.reports.filter(({ kind }) => kind === "lost");
    assert.equal(lost.length, 3, "one per lane in the reports");
    const attempts = one.reports.filter(({ kind }) => kind === "unconnected");
    assert.ok(attempts.length <= 6, `${attempts.length} reports of attempts`);

    const back = await station(world, 2);
    await until(() => isConnected(one, 2), "connected again");
    assert.equal(appendLane(one, 2).connects, 2);
    await back.network.close();
    await until(() => one.unreachable.length > 1, "the second report");
    assert.deepEqual(one.unreachable, [2, 2]);
  });
});

test("failover-1 TcpNetwork: a peer that closes and refuses is down, without a back-off", async () => {
  await inWorld(async (world) => {
    const two = await station(world, 2, PATIENT);
    // The first back-off outlasts this test, and any connection counts as lasting.
    const one = await station(world, 1, { ...PATIENT, backoffMs: 60_000, backoffMaxMs: 0 });
    await until(() => isConnected(one, 2) && isConnected(two, 1), "connected");
    one.down.length = 0;
    await two.network.close();
    await until(() => one.down.includes(2), "the hint");
    assert.equal(one.down.filter((peer) => peer === 2).length, 1);
  });
});

test("failover-1 TcpNetwork: a peer that refuses is down only once its connections end", async () => {
  await inWorld(async (world) => {
    const [one, two] = [await station(world, 1, PATIENT), await station(world, 2, PATIENT)];
    await until(() => isConnected(one, 2) && isConnected(two, 1), "connected");
    one.down.length = 0;
    one.unreachable.length = 0;
    // Nothing listens there, as if a firewall rejected this direction.
    one.network.setPeer(2, [world.addressOf(3)]);
    await until(() => one.unreachable.includes(2), "the refusal");
    assert.ok(!one.down.includes(2));
    await two.network.close();
    await until(() => one.down.includes(2), "the hint");
  });
});

test("TcpNetwork: a peer that was never there is reported once", async () => {
  await inWorld(async (world) => {
    const one = await station(world, 1);
    await until(() => one.unreachable.length === 2, "both reports");
    await sleep(150);
    assert.deepEqual(one.unreachable.toSorted(), [2, 3]);
  });
});

test("TcpNetwork: a connection to a peer that never acknowledges packets is given up", async () => {
  await inWorld(async (world) => {
    const server = await fakeNodeTwo(world, (socket) => socket.resume());
    const one = await station(world, 1);
    await until(() => isConnected(one, 2), "connected");
    const isSilent = (report: NetworkReport): boolean =>
      report.kind === "lost" && report.peer === 2 && report.why === "no acknowledgment in time";
    await until(() => one.reports.some(isSilent), "detected through empty frames");
    server.close();
  });
});

test("TcpNetwork: idle connections stay open beyond all time limits", async () => {
  await inWorld(async (world) => {
    const [one, two] = [await station(world, 1), await station(world, 2)];
    await until(() => isConnected(one, 2) && isConnected(two, 1), "connected");
    one.unreachable.length = 0;
    await sleep(1200);
    assert.ok(!one.unreachable.includes(2));
    assert.equal(appendLane(one, 2).connects, 1);
    assert.equal(appendLane(two, 1).connects, 1);
  });
});

test("TcpNetwork: a peer that stops reading fills the queue to its limit", async () => {
  await inWorld(async (world) => {
    const server = await fakeNodeTwo(world, (socket) => socket.pause());
    const one = await station(world, 1, { queueBytesMax: 1 << 20, peerTimeoutMs: 60_000 });
    await until(() => isConnected(one, 2), "connected");
    const packet = new Uint8Array(64 << 10);
    for (let i = 0; i < 400; i++) {
      one.network.send(2, "append", packet);
      if (i % 10 === 0) await sleep(1);
    }
    const { droppedPackets, queuedBytes, sentPackets } = appendLane(one, 2);
    assert.ok(droppedPackets > 0, "something was dropped");
    assert.ok(queuedBytes <= 1 << 20, `${queuedBytes} bytes queued`);
    assert.ok(sentPackets + droppedPackets <= 400);
    assert.ok(one.reports.some((one) => one.kind === "dropped" && one.why === "queue-full"));
    one.network.send(2, "vote", Uint8Array.of(1));
    await until(
      () => (one.network.stats()[0]?.sending.vote.sentPackets ?? 0) > 0,
      "other lanes continue",
    );
    const begun = performance.now();
    await one.network.close();
    assert.ok(performance.now() - begun < 50_000, "close doesn't wait for the peer");
    server.close();
  });
});

test("TcpNetwork: only packets above the size limit are dropped", async () => {
  await inWorld(async (world) => {
    const limits = { packetBytesMax: 1000 };
    const [one, two] = [await station(world, 1, limits), await station(world, 2, limits)];
    await until(() => isConnected(one, 2), "connected");
    one.network.send(2, "append", new Uint8Array(1001));
    await deliver(one, two, 2, "x".repeat(1000));
    assert.ok(one.reports.some((one) => one.kind === "dropped" && one.why === "too-large"));
    assert.equal(appendLane(one, 2).droppedPackets, 1);
    assert.ok(two.arrivals.every(({ text }) => text.length === 1000));
  });
});

test("TcpNetwork: a packet larger than the queue is sent if the queue is empty", async () => {
  await inWorld(async (world) => {
    const [one, two] = [await station(world, 1, { queueBytesMax: 100 }), await station(world, 2)];
    await until(() => isConnected(one, 2), "connected");
    await deliver(one, two, 2, "x".repeat(5000));
    assert.ok(two.arrivals.length > 0);
  });
});

test("TcpNetwork: nothing is sent to a node that has the address of another peer", async () => {
  await inWorld(async (world) => {
    const impostor = await openTcpNetwork({
      id: 3,
      listen: world.addressOf(2),
      peers: { 1: world.addressOf(1) },
    });
    const received: unknown[] = [];
    impostor.start(receiver(3, { received: (...all) => received.push(all) }));
    const one = await station(world, 1);
    const refusal = "refused as other-node";
    await until(
      () => one.reports.some((r) => r.kind === "unconnected" && r.peer === 2 && r.why === refusal),
      "the refusal",
    );
    one.network.send(2, "append", Uint8Array.of(1));
    await sleep(50);
    assert.deepEqual(received, []);
    assert.equal(isConnected(one, 2), false);
    await impostor.close();
  });
});

const skip = process.platform !== "linux" && "only Linux has all of 127.0.0.0/8";

test("discovery-3 a peer that calls from its new IP address is called there", { skip }, (t) =>
  inWorld(async (world) => {
    const old = world.addressOf(2).replace("127.0.0.1", "127.0.0.2");
    const swallowed: Socket[] = [];
    const silent = createServer((socket) => swallowed.push(socket.resume().on("error", () => {})));
    t.after(() => silent.close());
    await once(silent.listen(Number(old.split(":")[1]), "127.0.0.2"), "listening");
    // Attempts at the old address don't end within this test.
    const one = await station(world, 1, { handshakeMs: 3_600_000 });
    one.network.setPeer(2, [old]);
    await until(() => swallowed.length === 3, "all lanes wait at the old address");

    one.network.setPeer(2, [world.addressOf(2), old]);
    await deliver(one, await station(world, 2), 2, "there");
  }),
);

test("setPeer: a peer can be moved or removed", async () => {
  await inWorld(async (world) => {
    const [one, two] = [await station(world, 1), await station(world, 2)];
    await deliver(one, two, 2, "here");
    await two.network.close();
    const moved = await openTcpNetwork({
      id: 2,
      listen: "127.0.0.1:0",
      peers: { 1: world.addressOf(1) },
    });
    const arrivals: string[] = [];
    moved.start(
      receiver(2, {
        received: (_from, _lane, packet) => arrivals.push(Buffer.from(packet).toString()),
      }),
    );
    one.network.setPeer(2, [moved.address]);
    await until(() => isConnected(one, 2), "connected at the new address");
    one.network.send(2, "append", Uint8Array.from(Buffer.from("there")));
    await until(() => arrivals.includes("there"), "the packet");

    one.network.setPeer(2, []);
    one.network.send(2, "append", Uint8Array.from(Buffer.from("nobody")));
    await sleep(50);
    assert.deepEqual(arrivals, ["there"]);
    assert.deepEqual(
      one.network.stats().map(({ peer }) => peer),
      [3],
    );
    await moved.close();
  });
});

test("stats: counts packets and bytes of both directions", async () => {
  await inWorld(async (world) => {
    const [one, two] = [await station(world, 1), await station(world, 2)];
    await until(() => isConnected(one, 2), "connected");
    for (let i = 0; i < 10; i++) one.network.send(2, "append", new Uint8Array(92).fill(i));
    await until(() => two.arrivals.length === 10, "ten packets");
    const lane = appendLane(one, 2);
    assert.equal(lane.sentPackets, 10);
    assert.ok(lane.sentBytes >= 1000);
    assert.equal(lane.queuedBytes, 0);
    const stats = two.network.stats().find(({ peer }) => peer === 1);
    assert.equal(stats?.receivedPackets, 10);
    assert.ok((stats?.receivedBytes ?? 0) >= 1000);
    assert.equal(stats?.address, world.addressOf(1));
  });
});
