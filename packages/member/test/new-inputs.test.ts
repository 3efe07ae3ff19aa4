/** Calls of new code while the cluster still runs the old machine. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { decodePacket, machine, nextVersion } from "@holdfast/library";
import { z } from "zod";
import { ADDRESSES, type ClientScene, withClients } from "./client-scene.ts";

type Log = string[];
type Run = Record<string, (input?: unknown) => Promise<unknown>>;

/** A command that notes which version has got which input, and returns the note. */
function noting(version: number): (log: Log, input: unknown) => string {
  return (log, input) => {
    const note = `${version} ${JSON.stringify(input)}`;
    log.push(note);
    return note;
  };
}

const party = z.object({ name: z.string() });
const v1 = machine({
  state: (): Log => [],
  inputs: {
    buy: z.object({ show: z.string() }),
    seat: z.object({ guests: z.array(party) }),
    rate: z.number(),
    join: party,
    vote: z.object({ yes: z.boolean() }).refine(async () => true),
  },
  commands: {
    pay: noting(1),
    buy: noting(1),
    seat: noting(1),
    rate: noting(1),
    join: noting(1),
    vote: noting(1),
    tip: noting(1),
    note: noting(1),
  },
});
const CHANGES = {
  inputs: {
    pay: z.object({ cents: z.number() }),
    buy: z.object({ show: z.string(), count: z.number().optional() }),
    seat: z.object({ guests: z.array(party.extend({ isChild: z.boolean().optional() })) }),
    rate: z.union([z.number(), z.string()]),
    vote: z.object({ yes: z.boolean(), weight: z.number().optional() }).refine(async () => true),
    tip: z.union([z.number(), z.string().transform(Number)]),
  },
  commands: {
    pay: noting(2),
    buy: noting(2),
    seat: noting(2),
    rate: noting(2),
    join: noting(2),
    vote: noting(2),
    refund: noting(2),
  },
};
const v2 = nextVersion(v1, CHANGES);
const manual = nextVersion(v1, { ...CHANGES, activation: "manual" });
const OLD_MEMBER = ADDRESSES.slice(2);

/** Starts a cluster of version 1, and gives member 1 the new code. */
async function beginRollout(stage: ClientScene, code: typeof v2) {
  const [first] = await stage.startAll(v1);
  await first.cluster.do.note(0);
  await stage.crash(1);
  return await stage.start(1, code);
}

async function endRollout(stage: ClientScene, code: typeof v2): Promise<void> {
  for (const id of [2, 3]) {
    await stage.crash(id);
    await stage.start(id, code);
    await stage.clock.sleep(5000);
  }
}

for (const caller of ["member", "client"]) {
  const callerIn = async (stage: ClientScene, code: typeof v2) => {
    const member = await beginRollout(stage, code);
    const cluster = caller === "member" ? member.cluster : stage.handle(code, OLD_MEMBER);
    const events = caller === "member" ? member.events : stage.clientEvents;
    const patient = cluster.with({ timeoutMs: 60_000 }).do as Run;
    return { member, cluster, events, run: cluster.do as Run, patient };
  };

  test(`application-30 an input that only a ${caller}'s new code can take waits for it`, () =>
    withClients(1, async (stage) => {
      const { member, run } = await callerIn(stage, v2);
      const waits = (name: string, input: unknown, why: string) =>
        assert.rejects(run[name]?.(input) ?? assert.fail(), {
          reason: "old-members",
          message:
            "The call has waited for version 2 of the machine, because in version 1, which still " +
            `runs, "${name}" ${why}: finish the rollout, or see \`holdfast status\``,
        });
      const drops = "drops a field of this input";

      await waits("pay", { cents: 500 }, "has no validator");
      await waits("rate", "good", "refuses this input");
      await waits("buy", { show: "Lear", count: 3 }, drops);
      await waits("seat", { guests: [{ name: "ann" }, { name: "bo", isChild: true }] }, drops);
      await waits("vote", { yes: true, weight: 2 }, drops);
      // The function is the same, but only the new validator converts the input for it.
      await waits("tip", "5", "has no validator");

      assert.deepEqual(member.state, ["1 0"]);
    }));

  test(`application-30 the other calls of a ${caller} run in the old version`, () =>
    withClients(1, async (stage) => {
      const { run } = await callerIn(stage, v2);
      const calls = [
        ["pay", { euros: 5 }, '1 {"euros":5}'],
        ["rate", 4, "1 4"],
        ["buy", { show: "Lear", count: undefined }, '1 {"show":"Lear"}'],
        ["buy", { show: "Lear", junk: 1 }, '1 {"show":"Lear"}'],
        ["join", { name: "ann", junk: 1 }, '1 {"name":"ann"}'],
        ["vote", { yes: true }, '1 {"yes":true}'],
        ["tip", 5, "1 5"],
      ] as const;

      for (const [name, input, note] of calls) assert.equal(await run[name]?.(input), note);
      await assert.rejects(run["rate"]?.(null) ?? assert.fail(), { code: "INVALID_INPUT" });
    }));

  test(`application-3 a ${caller}'s held commands are overtaken only until the upgrade`, () =>
    withClients(1, async (stage) => {
      const { member, cluster, patient } = await callerIn(stage, manual);
      await endRollout(stage, manual);
      await assert.rejects(cluster.do.pay({ cents: 1 }), /and run `holdfast activate 2`/);
      const input = { cents: 1 };
      const calls = [patient["pay"]?.(input), patient["refund"]?.(2), patient["rate"]?.("3")];
      input.cents = 0;
      await Promise.all([patient["rate"]?.(4), patient["note"]?.(5)]);

      await member.cluster.activate(2);
      await Promise.all([...calls, patient["note"]?.(6)]);

      await stage.clock.sleep(100);
      const after = ['2 {"cents":1}', "2 2", '2 "3"', "1 6"];
      assert.deepEqual(member.state, ["1 0", "1 4", "1 5", ...after]);
    }));

  test(`a held command of a ${caller} runs once when the rollout ends`, () =>
    withClients(1, async (stage) => {
      const { member, cluster, patient } = await callerIn(stage, v2);
      const bought = patient["buy"]?.({ show: "Lear", count: 3 });
      await stage.clock.sleep(3000);
      await endRollout(stage, v2);
      assert.deepEqual(member.state, ["1 0", await bought]);
      assert.equal(await bought, '2 {"show":"Lear","count":3}');

      // The close would wait for a command that is left in the gate.
      const closedAt = stage.clock.now();
      await cluster.close();
      assert.ok(stage.clock.now() < closedAt + 1000);
    }));

  test(`a held command of a ${caller} ends with its signal, and at the close`, () =>
    withClients(1, async (stage) => {
      const { cluster, run } = await callerIn(stage, v2);
      const stop = new AbortController();
      const aborted = cluster.with({ signal: stop.signal }).do.pay({ cents: 1 });
      const closed = assert.rejects(cluster.do.pay({ cents: 2 }), { reason: "closed" });
      await cluster.do.note(1);
      stop.abort();
      await assert.rejects(aborted, { reason: "aborted" });

      const last = run["rate"]?.(4);
      await cluster.close();
      await closed;
      assert.equal(await last, "1 4");
    }));

  test(`a ${caller}'s command never runs in the old version if the upgrade fails`, () =>
    withClients(1, async (stage) => {
      const failing = nextVersion(v1, {
        ...CHANGES,
        state: (): Log => [],
        upgrade: (): Log => assert.fail("The upgrade has a bug"),
      });
      const { member, cluster } = await callerIn(stage, failing);
      await endRollout(stage, failing);
      await assert.rejects(cluster.do.pay({ cents: 1 }), { reason: "old-members" });
      assert.deepEqual([member.parts.application.agreed?.failed, member.state], [2, ["1 0"]]);
    }));

  test(`a ${caller} with version 3 goes by the version that runs`, () =>
    withClients(1, async (stage) => {
      const v3 = nextVersion(v2, {
        inputs: { refund: z.string() },
        commands: { refund: noting(3) },
      });
      const { patient, run } = await callerIn(stage, v3 as never);
      const paid = patient["pay"]?.({ cents: 1 });
      await stage.clock.sleep(3000);
      const refunded = run["refund"]?.("all")?.catch((error) => error.reason);
      await endRollout(stage, v2);

      assert.deepEqual([await paid, await refunded], ['2 {"cents":1}', "old-members"]);
      await assert.rejects(run["refund"]?.("all") ?? assert.fail(), /in version 2, .* no valid/);
    }));

  test(`application-31 a command doesn't run if a validator throws at its ${caller}`, () =>
    withClients(1, async (stage) => {
      const outage = new Error("connect ECONNREFUSED");
      const pay = z.object({ cents: z.number() }).refine(() => Promise.reject(outage));
      const code = nextVersion(v1, { ...CHANGES, inputs: { ...CHANGES.inputs, pay } });
      const { member, cluster, events } = await callerIn(stage, code);
      await assert.rejects(cluster.do.pay({ cents: 1 }), { statusCode: 500 });
      await member.cluster.do.note(1);
      assert.deepEqual(
        [member.state, events.map(({ thrown }) => thrown)],
        [["1 0", "1 1"], [outage]],
      );
    }));
}

test("without a rollout, a client asks for the version once, and runs no validator", () =>
  withClients(1, async (stage) => {
    await stage.startAll(v2);
    const words: unknown[] = [];
    stage.onSend = (packet) => void words.push(packet.length > 0 && decodePacket(packet)?.[1]);
    const pay = z.object({ cents: z.number() }).refine(() => assert.fail());
    const client = stage.handle(nextVersion(v1, { ...CHANGES, inputs: { pay } }));

    await Promise.all([client.do.pay({ cents: 1 }), client.do.pay({ cents: 2 })]);
    await client.do.pay({ cents: 3 });

    assert.equal(words.filter((word) => word === "version").length, 1);
  }));

test("application-30 a member that has missed the upgrade catches up before it validates", () =>
  withClients(1, async (stage) => {
    const members = await stage.startAll(v1);
    await members[0].cluster.do.note(0);
    const restarted: Awaited<ReturnType<typeof beginRollout>>[] = [];
    for (const id of [1, 2, 3]) {
      await stage.crash(id);
      restarted.push(await stage.start(id, manual));
      await stage.clock.sleep(5000);
    }
    const leader = restarted.find(({ replica }) => replica.status().role === "leader");
    const late = restarted.find((one) => one !== leader);
    assert.ok(leader !== undefined && late !== undefined);
    const { id } = late.replica.status();
    const port = stage.connect(ADDRESSES.slice(id - 1, id));
    await port.application.run("note", 1, {});

    // As after a move, the client has heard of version 2 from another member.
    const activated = leader.cluster.activate(2);
    await activated;
    assert.equal(late.port.application.runningVersion, 1);
    Object.assign(port.application, { runningVersion: 2 });
    await port.application.run("buy", { show: "Lear", count: 3 }, {});

    assert.equal(leader.state.at(-1), '2 {"show":"Lear","count":3}');
  }));
