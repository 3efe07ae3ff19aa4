/**
 * One set of scenarios on real processes for `open`, for the worker that runs the member, and for
 * another worker. Where they differ, the reference must say so.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { eventually } from "@holdfast/testkit";
import { WORKING_TREE } from "../src/checkout.ts";
import type { Kit } from "./role-program.ts";
import { SCENARIOS } from "./role-scenarios.ts";
import { type Actor, type Cast, castFor, ROLES, type Role } from "./role-scene.ts";

interface Difference extends Record<Role, unknown> {
  /** Pages of the reference, each with the words that describe the difference. */
  readonly reference: Readonly<Record<string, RegExp>>;
  /** It ends the subject, so what follows needs new processes. */
  readonly endsSubject?: true;
  readonly observe: (cast: Cast) => Promise<unknown>;
}

const DIFFERENCES: Record<string, Difference> = {
  "only `open` has the calls of members": {
    reference: { "api.md": /These calls need `open`, and so does \[`serve`\]/ },
    open: ["peek", "explain", "members"],
    host: [],
    worker: [],
    observe: ({ subject }) =>
      subject.run(({ cluster }) => ["peek", "explain", "members"].filter((one) => one in cluster)),
  },

  "a validator has its caller's context only with `open`": {
    reference: { "api.md": /A client's context doesn't reach the member/ },
    open: "ann",
    host: "none",
    worker: "none",
    observe: ({ subject }) =>
      subject.run(({ cluster, tenant }) => tenant.run("ann", () => cluster.do.tenant(""))),
  },

  "the worker that runs the member gives its schedule away": {
    reference: { "../guide/schedules.md": /runs the member leaves each run to another worker/ },
    open: "keeps it",
    host: "gives it away",
    worker: "keeps it",
    async observe(cast) {
      // On a slow machine, a run also moves if its process is late, so this tries again.
      let seen = "";
      for (let nth = 0; nth < 5 && seen !== this[cast.role]; nth++) {
        seen = (await keepsSchedule(cast, `job ${nth}`)) ? "keeps it" : "gives it away";
      }
      return seen;
    },
  },

  "a frozen process stops the other one if it runs the member": {
    reference: { "api.md": /A frozen worker keeps the directory/ },
    open: "waits",
    host: "waits",
    worker: "goes on",
    async observe({ role, subject, other }) {
      await other.run(({ cluster }) => cluster.kv.put("a", "1"));
      subject.program.pause();
      // The short limit would make a slow machine look like a frozen member.
      const timeoutMs = role === "worker" ? 120_000 : 1000;
      const read = other.run(
        ({ cluster }, timeoutMs) => cluster.kv.get("a", { timeoutMs }),
        timeoutMs,
      );
      return await read
        .finally(() => subject.program.resume())
        .then(
          () => "goes on",
          ({ name }) => (name === "NotDone" ? "waits" : name),
        );
    },
  },

  "a restart after a kill frees the locks only with `open`": {
    reference: {
      "api.md": /The locks of a killed worker last until their TTL/,
      "../guide/locks.md": /it frees its former names at once/,
    },
    open: "free",
    host: "taken",
    worker: "taken",
    endsSubject: true,
    async observe({ subject }) {
      await subject.run(
        async ({ cluster }) => void (await cluster.lock("a", { ttlMs: 3_600_000 })),
      );
      await subject.program.kill();
      await subject.start();
      const lease = await subject.run(async ({ cluster }) => (await cluster.tryLock("a"))?.token);
      return lease === undefined ? "taken" : "free";
    },
  },

  "`close` ends tasks and frees their names, and with `open` it ends the member": {
    reference: { "api.md": /When that worker ends, another takes over/ },
    open: "after a restart",
    host: "at once",
    worker: "at once",
    endsSubject: true,
    async observe({ role, subject, other }) {
      await subject.run(({ cluster, note, aborted }) => {
        const task = async ({ signal }: { signal: AbortSignal }) => {
          note("leads");
          await aborted(signal);
          note("stops");
        };
        void cluster.lead("poller", task, { ttlMs: 3_600_000 });
      });
      await subject.notes("leads");
      await subject.run(({ cluster }) => cluster.close());
      await subject.notes("stops");
      await assert.rejects(
        subject.run(({ cluster }) => cluster.kv.get("a")),
        { name: "NotDone", reason: "closed" },
      );
      const isServed = await other
        .run(
          ({ cluster }, timeoutMs) => cluster.kv.list("a", { timeoutMs }),
          role === "open" ? 1000 : 120_000,
        )
        .catch(() => false);
      if (!isServed) await subject.start();
      assert.equal(await other.run(({ cluster }) => cluster.lock("poller", () => "free")), "free");
      return isServed ? "at once" : "after a restart";
    },
  },
};

/** The subject runs a schedule alone, and then the other process declares it too. */
async function keepsSchedule({ subject, other }: Cast, name: string): Promise<boolean> {
  const declare = ({ cluster, kept }: Kit, name: string) => {
    Object.assign(kept, { stop: new AbortController(), runs: 0 });
    const { signal } = kept["stop"];
    cluster.schedule(name, { everyMs: 1000 }, () => kept["runs"]++, { signal });
  };
  const runsOf = (actor: Actor) => actor.run(({ kept }): number => kept["runs"]);
  await subject.run(declare, name);
  await eventually("the first run", async () => (await runsOf(subject)) > 0);
  await other.run(declare, name);
  await eventually("more runs", async () => (await runsOf(subject)) + (await runsOf(other)) > 3);
  for (const actor of [subject, other]) await actor.run(({ kept }) => kept["stop"].abort());
  return (await runsOf(other)) === 0;
}

describe("the roles", { concurrency: ROLES.length }, () => {
  for (const role of ROLES) {
    test(`as ${role}`, { concurrency: 1 }, async (t) => {
      const first = await castFor(t, role);
      for (const [what, play] of Object.entries(SCENARIOS)) await t.test(what, () => play(first));
      let usable: Cast | undefined = first;
      for (const [what, difference] of Object.entries(DIFFERENCES)) {
        const cast: Cast = usable ?? (await castFor(t, role));
        await t.test(what, async () => {
          assert.deepEqual(await difference.observe(cast), difference[role]);
        });
        usable = difference.endsSubject ? undefined : cast;
      }
    });
  }
});

test("the reference has each difference between the roles", () => {
  for (const [what, { reference }] of Object.entries(DIFFERENCES)) {
    for (const [page, words] of Object.entries(reference)) {
      const text = readFileSync(join(WORKING_TREE, "docs/reference", page), "utf8");
      assert.ok(words.test(text.replaceAll("\n", " ")), `${page} doesn't say that ${what}`);
    }
  }
});
