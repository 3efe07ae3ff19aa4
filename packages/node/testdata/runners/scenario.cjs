// What a user's test does with Holdfast. It runs under several test runners and their fake timers.

const assert = require("node:assert/strict");
const { mkdtempSync } = require("node:fs");

/** `afterOpen` is called once the member and the client are open. */
exports.useRealCluster = async (holdfast, { serve }, afterOpen = () => {}) => {
  const machine = diaryOf(holdfast);
  const dir = `${mkdtempSync("data-")}/new`;
  const member = await holdfast.open({ dir, machine });
  const client = await holdfast.connect({ dir, machine });
  await serve(member, { listen: "127.0.0.1:0" });
  afterOpen();
  try {
    await use(holdfast, member, "member");
    await use(holdfast, client, "client");
    // Only a timer can end this wait.
    await member.lock("busy", () =>
      assert.rejects(client.lock("busy", { waitMs: 20 }), holdfast.NotDone),
    );
  } finally {
    await client.close();
    await member.close();
  }
  const again = await holdfast.open({ dir, machine });
  const entries = await again.ask.all().finally(() => again.close());
  assert.deepEqual([...entries.keys()], ["member", "client"]);
};

exports.useTestCluster = async (holdfast, { simulate, testCluster }) => {
  const machine = diaryOf(holdfast);
  const cluster = await testCluster({ machine });
  await use(holdfast, cluster.connect(), "test");
  let runs = 0;
  cluster.schedule("hourly", { everyMs: 3_600_000 }, () => runs++);
  await cluster.advance(2 * 3_600_000);
  await cluster.close();
  assert.equal(runs, 2);
  const workload = (random) => ({ write: { name: `${random.below(9)}`, tags: new Set([1]) } });
  await simulate({ machine: () => holdfast.simulated(machine), workload, seed: 1 });
};

function diaryOf({ machine, Refused }) {
  return machine({
    state: () => new Map(),
    commands: {
      write(entries, entry) {
        const old = entries.get(entry.name);
        old?.tags.add("undone");
        // Under Jest, the clone belongs to another realm.
        entries.set(entry.name, structuredClone(entry));
        if (old !== undefined) throw new Refused("Written already");
      },
      clock(_entries, _input, at) {
        return new Date() instanceof Date && [Date.now() - at.date, new Date() - at.date];
      },
    },
    queries: { all: (entries) => entries },
  });
}

async function use({ Refused }, cluster, name) {
  const entry = { name, date: new Date(5), tags: new Set(["a"]), bytes: Uint8Array.of(1) };
  await cluster.do.write(entry);
  await assert.rejects(
    cluster.do.write({ name }),
    (one) => one instanceof Refused && one instanceof Error,
  );
  assert.deepEqual(await cluster.ask.all().then((all) => all.get(name)), entry);
  assert.deepEqual(await cluster.do.clock(), [0, 0]);
  await cluster.kv.put(name, Buffer.from("text"));
  assert.equal((await cluster.kv.get(name)).value, "text");
}
