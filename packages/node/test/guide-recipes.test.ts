/** Follows the recipes of the guide that take several terminals, with the commands as written. */

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import {
  CertificateAuthority,
  eventually,
  freePorts,
  GUIDE_DIR,
  missing,
  type Program,
  ReaderFolder,
  type ShownCommand,
  shownPattern,
  stepsOf,
} from "@holdfast/testkit";

const START = "start.md";
const PRODUCTION = "one-host.md";

/** Takes the place of a DNS name that has three replicas. */
const RESOLVER = `
  import dns from "node:dns";
  const { lookup } = dns;
  const found = [11, 12, 13].map((host) => ({ address: "127.0.0." + host, family: 4 }));
  dns.lookup = (host, ...rest) =>
    host === "visits" ? setImmediate(rest.at(-1), null, found) : lookup(host, ...rest);`;

describe("the recipes of the guide", { concurrency: 3 }, () => {
  test("start.md: three members count together, and two go on without the third", async (t) => {
    // A git URL, the tarball, or a link to a built clone. `npm run verify` installs the first two.
    const [install = ""] = linesIn(START, "Install");
    assert.match(install, /^npm install (git\+\S+|\S*holdfast-[\d.]+\.tgz|\S+\/packages\/node\b)/);
    const folder = await folderWith(t, START);
    await follow(folder, START, "Prepare for three");
    const members = await follow(folder, START, "Three hosts");
    const [first, , last] = members;
    assert.ok(members.length === 3 && first !== undefined && last !== undefined);
    await allCount(members);

    await first.kill();
    const before = numbersOf(last).length;
    await eventually("the others go on", () => numbersOf(last).length > before + 1);
    const all = members.flatMap(numbersOf);
    assert.equal(new Set(all).size, all.length);
  });

  test("start.md: a fresh start leads to three voters, and back from their backups", async (t) => {
    const folder = await folderWith(t, START);
    await follow(folder, START, "Prepare for three");
    const members = await follow(folder, START, "Three hosts");
    await allCount(members);
    await checkCluster(folder);

    const [save = assert.fail()] = commandsIn("backups.md", "Practice it");
    const page = readFileSync(new URL("backups.md", GUIDE_DIR), "utf8");
    const [restore = assert.fail()] = /holdfast snapshot restore \/backups.*/.exec(page) ?? [];
    const counted = Math.max(...members.flatMap(numbersOf));
    await folder.run({ command: onLaptop(save.command), shown: "Saved …\n" });
    for (const one of members) await one.kill("SIGINT");
    for (const id of [1, 2, 3]) await folder.run({ command: `mv data-${id} old-${id}`, shown: "" });
    await folder.run({ command: onLaptop(restore), shown: "…\nWrote data-1: …\n…\n" });
    const restored = await follow(folder, START, "Three hosts");
    await allCount(restored);
    assert.ok(Math.min(...restored.flatMap(numbersOf)) > counted);
  });

  test("start.md: one host grows to three with two workers each, and is then lost", async (t) => {
    const folder = await folderWith(t, START);
    const alone = [folder.start("node app.mjs"), folder.start("node app.mjs")];
    await allCount(alone);
    await folder.run({ command: "npx holdfast put color blue --dir data", shown: "" });
    await Promise.all(alone.map((one) => one.kill()));
    await follow(folder, START, "Prepare for three");
    const workers = await follow(folder, START, "Keep your data", 2);
    await allCount(workers);
    assert.ok(Math.min(...workers.flatMap(numbersOf)) > Math.max(...alone.flatMap(numbersOf)));
    await checkCluster(folder);

    await Promise.all(workers.slice(0, 2).map((one) => one.kill()));
    for (const one of workers.slice(2)) {
      const { length } = numbersOf(one);
      await eventually("the others go on", () => numbersOf(one).length > length);
    }
    await shows(folder, { command: "npx holdfast get color --dir data-3", shown: "blue" });
    const all = workers.flatMap(numbersOf);
    assert.deepEqual([workers.length, new Set(all).size], [6, all.length]);
  });

  test("one-host.md: the routes of each worker show the member", async (t) => {
    const folder = await folderWith(t, PRODUCTION);
    const ports = await freePorts(4);
    const pairs = [ports.slice(0, 2), ports.slice(2)];
    const workers = pairs.map(([port, metrics]) =>
      folder.start(`PORT=${port} METRICS_PORT=${metrics} node server.mjs`),
    );
    for (const [port, metrics] of pairs) {
      assert.equal(await answerOf(`http://127.0.0.1:${port}/ready`, "GET"), "ready\n");
      assert.match(
        await answerOf(`http://127.0.0.1:${metrics}/metrics`, "GET"),
        /^holdfast_term /m,
      );
      assert.equal((await fetch(`http://127.0.0.1:${port}/metrics`)).status, 404);
    }
    for (const one of workers) assert.equal((await one.kill("SIGTERM")).code, 0, one.stdout);
  });

  test("one-host.md: the program answers alone", { skip: missing("curl") }, async (t) => {
    const folder = await folderWith(t, PRODUCTION);
    const server = folder.start("node server.mjs");
    await server.prints(/Server listening/);
    for (const command of commandsIn(PRODUCTION, "Start it")) await shows(folder, command);
    assert.equal((await server.kill("SIGINT")).code, 0, server.stdout);
  });

  const skip = process.platform !== "linux" && "only Linux has all of 127.0.0.0/8";
  test("one-host.md: the settings of pods give three members with TLS and backups", {
    skip,
  }, async (t) => {
    const folder = await folderWith(t, PRODUCTION);
    const [tls, backups] = [join(folder.dir, "tls"), join(folder.dir, "backups")];
    for (const dir of [tls, backups]) mkdirSync(dir);
    new CertificateAuthority(tls).sign("tls", { names: "DNS:visits" });
    // On one host, each replica has to listen on an IP address of its own.
    const code = readFileSync(join(folder.dir, "server.mjs"), "utf8");
    folder.save("server.mjs", code.replace("machine: counter,", "$& listen: process.env.LISTEN,"));
    folder.save("resolver.mjs", RESOLVER);
    const lines = linesIn("containers.md", "Kubernetes").filter((line) => /^HOLDFAST_/.test(line));
    const files =
      "HOLDFAST_TLS_CERTIFICATE=/tls/tls.crt HOLDFAST_TLS_KEY=/tls/tls.key HOLDFAST_TLS_CA=/tls/ca.crt";
    const settings = [...lines, files].join(" ").replaceAll("=/", "=");
    const ports = await freePorts(3);
    const replicas = ports.map((port, at) => {
      const own = settings.replace("visits-0", `visits-${at}`).replace("=data", `=data-${at}`);
      const place = `PORT=${port} METRICS_PORT=0 LISTEN=127.0.0.${11 + at}:7101`;
      return folder.start(`${own} ${place} node --import ./resolver.mjs server.mjs`);
    });

    const totals = new Set<string>();
    for (const port of ports) {
      await answerOf(`http://127.0.0.1:${port}/ready`, "GET");
      totals.add(await answerOf(`http://127.0.0.1:${port}/visits`, "POST"));
    }
    assert.equal(totals.size, 3);
    await eventually("a backup", () => readdirSync(backups).some((one) => one.endsWith(".snap")));
    const withoutTls = await folder.start("npx holdfast get a --members 127.0.0.11:7101").ended();
    assert.match(withoutTls.stdout, /TLS/i);
    for (const one of replicas) assert.equal((await one.kill("SIGTERM")).code, 0, one.stdout);
  });

  test("changing-code.md: an edit after a crash gives the message that is shown", async (t) => {
    const page = "changing-code.md";
    const till = stepsOf(page).find(({ kind }) => kind === "file");
    assert.ok(till?.kind === "file");
    const folder = await ReaderFolder.create(t);
    // Without `close`, the state isn't saved, as after a crash.
    const crashing = till.code.replace("await cluster.close()", "process.exit()");
    assert.notEqual(crashing, till.code);
    folder.save(till.name, crashing);
    await folder.start(`node ${till.name}`).ended();
    folder.save(till.name, crashing.replace("+= 10", "+= 12"));
    const text = readFileSync(new URL(page, GUIDE_DIR), "utf8");
    const [, message = assert.fail()] = /^```text\n(.*\n)/m.exec(text) ?? [];
    await folder.start(`node ${till.name}`).prints(shownPattern(`…\n…${message}…\n`));
  });
});

/** Translates a command of backups.md, as the table at the top of that page says. */
function onLaptop(command: string): string {
  return `npx ${command}`
    .replace("10.0.0.1", "127.0.0.1")
    .replace("/backups/app", "backups")
    .replace("/var/lib/app/data", "data-1");
}

async function folderWith(t: TestContext, page: string): Promise<ReaderFolder> {
  const folder = await ReaderFolder.create(t);
  // A reader has only the secret that the page makes.
  folder.variables["HOLDFAST_SECRET"] = undefined;
  folder.saveCounter();
  for (const step of stepsOf(page)) if (step.kind === "file") folder.save(step.name, step.code);
  return folder;
}

/** Does what a section says, and returns the processes that it has started. */
async function follow(
  folder: ReaderFolder,
  page: string,
  heading: string,
  workers = 1,
): Promise<Program[]> {
  const members: Program[] = [];
  for (const step of stepsOf(page, heading)) {
    for (const line of step.kind === "lines" ? step.lines : []) {
      const [, name, value = ""] = /^export (\w+)=(.*)/.exec(line) ?? [];
      if (name !== undefined)
        folder.variables[name] = (await folder.start(`printf %s ${value}`).ended()).stdout;
      else if (line.endsWith("node app.mjs"))
        members.push(...Array.from({ length: workers }, () => folder.start(line)));
      else await folder.run({ command: line, shown: "" });
    }
    if (step.kind !== "commands") continue;
    await allCount(members);
    for (const command of step.commands) await folder.run(command);
  }
  return members;
}

async function checkCluster(folder: ReaderFolder): Promise<void> {
  for (const { command, shown } of commandsIn(START, "Check the cluster")) {
    // Any member may lead, and any may be the first to write its backup.
    const anyOrder = shown.replaceAll(/leader {2}|voter {3}/g, "…er …");
    await shows(folder, { command, shown: anyOrder.replaceAll(/member-\d/g, "member-…") });
  }
}

/** Repeats a command that only looks, until it prints what the page shows. */
async function shows(folder: ReaderFolder, { command, shown }: ShownCommand): Promise<void> {
  const pattern = shownPattern(folder.withPorts(shown));
  const isShown = async (): Promise<boolean> =>
    pattern.test((await folder.start(command).ended()).stdout);
  await eventually(`${command} prints ${shown}`, isShown, 1000);
}

/** Repeats a request until it succeeds: on a busy machine, a call may run out of time. */
async function answerOf(url: string, method: string): Promise<string> {
  let answer: Response | undefined;
  await eventually(`${url} answers`, async () => {
    answer = await fetch(url, { method }).catch(() => undefined);
    return answer?.status === 200;
  });
  return (await answer?.text()) ?? assert.fail();
}

function linesIn(page: string, heading: string): readonly string[] {
  return stepsOf(page, heading).flatMap((step) => (step.kind === "lines" ? step.lines : []));
}

function commandsIn(page: string, heading: string): readonly ShownCommand[] {
  const found = stepsOf(page, heading).flatMap((step) =>
    step.kind === "commands" ? step.commands : [],
  );
  assert.notEqual(found.length, 0, `${page}, "${heading}" has no commands`);
  return found;
}

function numbersOf({ stdout }: Program): readonly number[] {
  return (stdout.match(/^\d+$/gm) ?? []).map(Number);
}

function allCount(members: readonly Program[]): Promise<void> {
  return eventually("all count", () => members.every((one) => numbersOf(one).length > 0));
}
