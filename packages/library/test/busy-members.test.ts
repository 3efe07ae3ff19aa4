/** Clients of a member that accepts one connection in each turn of its event loop, or none. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { hostPump, Scheduler, VirtualClock } from "@holdfast/virtual";
import { ClientPort } from "../src/client/client-port.ts";
import type { Dialer, LineEvents } from "../src/client/line.ts";
import { decodePacket, encodePacket } from "../src/client/packets.ts";

const TURN_MS = 100;
/** How long the member takes for a renewal. */
const RENEWAL_MS = 500;

/** The kernel accepts each connection at once. It waits in `queue` until the member takes it. */
class Host implements Dialer {
  readonly queue: (() => void)[] = [];
  /** The next dials reach a frozen member, as they may behind a load balancer. */
  frozenDials = 0;
  openLines = 0;
  readonly clock: VirtualClock;
  readonly #clients: ClientPort[] = [];

  constructor(scheduler: Scheduler) {
    this.clock = new VirtualClock(scheduler);
  }

  connect(address = "a:1"): ClientPort {
    const { clock } = this;
    const client = new ClientPort({ members: [address], dialer: this, clock, random: () => 0.5 });
    this.#clients.push(client);
    return client;
  }

  async run(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += TURN_MS) {
      await this.clock.sleep(TURN_MS);
      this.queue.shift()?.();
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close(0)));
  }

  dial(_address: string, events: LineEvents): ReturnType<Dialer["dial"]> {
    let isOpen = true;
    this.openLines++;
    if (this.frozenDials > 0) this.frozenDials--;
    else this.queue.push(() => isOpen && events.opened());
    const answer = (ms: number, packet: Uint8Array): void => {
      this.clock.setTimer(ms, () => {
        if (isOpen) events.arriving();
        if (isOpen) events.received(packet);
      });
    };
    return {
      send(bytes) {
        const [id = 0, word] = decodePacket(bytes) ?? [];
        if (bytes.length === 0) answer(1, bytes);
        else if (word === "hello") answer(1, encodePacket(0, "welcome", 2, 1, ["a:1"]));
        else if (word === "open") answer(1, encodePacket(id, "done", 7));
        else if (word === "execute") answer(RENEWAL_MS, encodePacket(id, "done", {}));
      },
      drained: async () => {},
      close: () => {
        if (isOpen) this.openLines--;
        isOpen = false;
      },
      isAccepted: () => true,
    };
  }
}

function play(scene: (host: Host) => Promise<void>): Promise<void> {
  const scheduler = new Scheduler({ eventsMax: 1_000_000 });
  return scheduler.run(async () => {
    const host = new Host(scheduler);
    await scene(host).finally(() => host.close());
    assert.equal(host.openLines, 0);
  }, hostPump);
}

test("overload-8 a crowd of clients gets in as fast as a busy member accepts it", () =>
  play(async (host) => {
    const clients = Array.from({ length: 200 }, () => host.connect());

    await host.run(201 * TURN_MS);

    assert.equal(clients.filter(({ member }) => member === undefined).length, 0);
    assert.equal(host.openLines, 200);
    assert.ok(host.queue.length <= 3 * 200, `${host.queue.length} connections were given up`);
  }));

test("overload-8 a frozen member behind a load balancer pins no client", () =>
  play(async (host) => {
    host.frozenDials = 2;
    const client = host.connect("balancer:1");

    await host.run(7000);

    assert.deepEqual([client.member, host.openLines], ["balancer:1", 1]);
  }));

test("overload-8 slow renewals leave one connection each in the queue of a busy member", () =>
  play(async (host) => {
    const clients = Array.from({ length: 50 }, () => host.connect());
    await host.run(20_000);

    for (let round = 0; round < 20; round++) {
      const renewal = { kind: "lease-keep-alive", id: 1n } as const;
      const renewed = clients.map(({ store }) => store.execute(renewal, { hedgeMs: 200 }));
      await Promise.all([...renewed, host.run(1000)]);

      assert.ok(host.queue.length <= 50, `${host.queue.length} connections are waiting`);
    }
  }));
