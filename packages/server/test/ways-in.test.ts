/** Each rule of the member, by each way in. A new way in is a row of `WAYS`, and gets all rules. */

import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { RunningMember } from "@holdfast/node";
import { serveInternally } from "@holdfast/server";
import { eventually, freeMembers, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { gateway, SILENT, type Target, WAYS, type Way } from "./ways-in.ts";

interface Scene {
  readonly way: Way;
  /** The member that `way` calls, and the others. */
  readonly target: Target;
  readonly others: readonly Target[];
  /** Takes away the permission of `way`. */
  revoke(): Promise<void>;
}

interface Rule {
  readonly needs: keyof Way;
  /** Default: 1. */
  readonly members?: number;
  readonly quotaBytes?: number;
  /** Auth is set up, so that `revoke` works. */
  readonly isGuarded?: boolean;
  /** The ways that it isn't about. The handle is root, and has no other member to go to. */
  readonly except?: readonly string[];
  check(scene: Scene): Promise<void>;
}

const DENIED = /permission denied|Auth is enabled/;
const NO_SPACE = /space/;

async function queueIs({ member }: Target, name: string, length: number): Promise<void> {
  const all = { key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) };
  const { store } = RunningMember.partsOf(member)?.port ?? assert.fail();
  await eventually(`${length} in the queue`, async () => (await store.range(all)).count === length);
}

function reading(needs: "watch" | "observe", name: string, isWritten: boolean): Rule {
  return {
    needs,
    isGuarded: true,
    except: ["handle"],
    async check({ way, target: { member }, revoke }) {
      await member.kv.put("k/1", "before");
      const seen: string[] = [];
      const ended = assert.rejects(way[needs](name, seen), DENIED);
      await eventually("it has the first value", () => seen.length > 0);
      await revoke();
      if (isWritten) await member.kv.put("k/1", "afterwards");
      await ended;
      assert.deepEqual(seen, ["before"]);
    },
  };
}

function queuing(needs: "lock" | "campaign"): Record<string, Rule> {
  return {
    [`a waiter in ${needs} doesn't outlast its permission`]: {
      needs,
      isGuarded: true,
      except: ["handle"],
      async check({ way, target, revoke }) {
        await target.member.lock("k");
        const ended = assert.rejects(way[needs]("k"), DENIED);
        await queueIs(target, "k", 2);
        await revoke();
        await ended;
        await queueIs(target, "k", 1);
      },
    },
    [`a waiter in ${needs} leaves the queue at its deadline`]: {
      needs,
      async check({ way, target }) {
        await target.member.lock("k");
        await assert.rejects(way[needs]("k", 1500), /deadline exceeded|is taken/);
        await queueIs(target, "k", 1);
      },
    },
    [`${needs} works in a full store`]: {
      needs,
      quotaBytes: 1000,
      async check({ way, target: { member } }) {
        await assert.rejects(async () => {
          for (let nth = 0; ; nth++) await member.kv.put(`${nth}`, "");
        }, NO_SPACE);
        await way[needs]("k");
      },
    },
  };
}

const RULES: Record<string, Rule> = {
  "a watch gets nothing after its permission is gone": reading("watch", "k/1", true),
  "a quiet watch ends with its permission": reading("watch", "k/1", false),
  "an observer gets nothing after its permission is gone": reading("observe", "k", true),
  "a quiet observer ends with its permission": reading("observe", "k", false),
  ...queuing("lock"),
  ...queuing("campaign"),
  "a write beyond the quota is refused, and all members show NOSPACE": {
    needs: "put",
    members: 3,
    quotaBytes: 10_000,
    async check({ way, target, others }) {
      await way.put("first", "v".repeat(9000));
      await assert.rejects(way.put("second", "v".repeat(2000)), NO_SPACE);
      for (const one of [target, ...others]) {
        await eventually("it shows the alarm", async () => {
          const { alarms = [] } = await gateway(one).call("maintenance/alarm", {});
          return alarms.some(({ alarm }: { alarm: string }) => alarm === "NOSPACE");
        });
      }
    },
  },
  "a write that is too late isn't proposed": {
    needs: "put",
    async check({ way, target: { member } }) {
      await way.put("k", "in time");
      await assert.rejects(way.put("k", "late", 0));
      await way.put("other", "after it");
      assert.equal((await member.kv.get("k"))?.value, "in time");
    },
  },
  "no two members get one address": {
    needs: "addMember",
    members: 3,
    async check({ way, target: { member, peer } }) {
      await assert.rejects(way.addMember(peer), /has the address|URLs already exists/);
      assert.equal(member.members.list().length, 3);
    },
  },
  "a change of members isn't made after its deadline": {
    needs: "addMember",
    members: 3,
    // They have no deadline for it.
    except: ["handle", "cli"],
    async check({ way, target: { member, server } }) {
      await member.members.lead(2);
      server.setCutOff(true);
      await assert.rejects(way.addMember("127.0.0.1:1", 300), /deadline exceeded/);
      server.setCutOff(false);
      await member.kv.put("after", "the cut");
      await member.members.add(9, "127.0.0.1:2", { votes: false });
      assert.deepEqual(
        member.members.list().map(({ id }) => id),
        [1, 2, 3, 9],
      );
    },
  },
  "a removed member ends its watches, and takes no write": {
    needs: "watch",
    members: 3,
    except: ["handle"],
    async check({ way, target, others }) {
      const { member } = others[0] ?? assert.fail();
      await member.kv.put("k", "before");
      const seen: string[] = [];
      const watch = { hasEnded: false };
      way.watch("k", seen).catch(() => Object.assign(watch, { hasEnded: true }));
      await eventually("it has the first value", () => seen.length > 0);
      await member.members.remove(1);
      await eventually("it says why", () => /removed/.test(target.member.explain().join()));
      await member.kv.put("k", "afterwards");
      await eventually("the watch ends, or moves", () => watch.hasEnded || seen.length > 1);
      if (watch.hasEnded) await assert.rejects(way.put("k", "never", 1000));
    },
  },
  "a range means the same alone and inside a transaction": {
    needs: "range",
    async check({ way }) {
      for (const key of ["a", "b", "c"]) await way.put(key, key);
      const write = { request_delete_range: { key: btoa("missing") } };
      const fields = ["limit", "revision", "min_mod_revision", "max_create_revision"];
      for (const field of fields) {
        for (const value of ["-9223372036854775808", "-1", "0", "2", "9223372036854775807"]) {
          const request = { key: btoa("a"), range_end: btoa("d"), [field]: value };
          const ask = (others?: object[]) => way.range(request, others).catch(String);
          const alone = await ask();
          assert.deepEqual(
            [await ask([]), await ask([write])],
            [alone, alone],
            `${field} ${value}`,
          );
        }
      }
    },
  },
};

async function start(t: TestContext, rule: Rule): Promise<Target[]> {
  const { members: count = 1, quotaBytes, isGuarded } = rule;
  // Whoever has the secret counts as root, so only plain callers can lose their permission.
  const before = process.env;
  if (isGuarded) process.env = { ...before, HOLDFAST_SECRET: "none" };
  t.after(() => {
    process.env = before;
  });
  const members = await freeMembers(count);
  // Alone and with an address, it would first listen for members that may know it.
  const own = (id: string) => (count > 1 ? { id: Number(id), members } : {});
  return await Promise.all(
    Object.keys(members).map(async (id) => {
      const options = { dir: tmpDir(t), log: SILENT, ...(quotaBytes && { quotaBytes }) };
      const member = await open({ ...options, ...own(id), secret: process.env["HOLDFAST_SECRET"] });
      const clients: Target["clients"] = [];
      t.after(async () => {
        for (const one of [...clients, member]) await one.close({ graceMs: 0 });
      });
      const server = await serveInternally(member, { listen: "127.0.0.1:0" });
      await member.kv.get("ready");
      return {
        member,
        server,
        clients,
        peer: member.status().address,
        url: `http://${server.address}`,
      };
    }),
  );
}

/** Clients of etcd have a role to lose. On the port for peers, auth itself takes the permission. */
async function guard(target: Target, hasUsers: boolean): Promise<Scene["revoke"]> {
  const admin: Pick<Target, "url" | "token"> = { url: target.url };
  const { call } = gateway(admin);
  const signIn = async (name: string) =>
    (await call("auth/authenticate", { name, password: "p" })).token;
  await call("auth/role/add", { name: "user" });
  const perm = { permType: "READWRITE", key: btoa("k"), range_end: btoa("l") };
  await call("auth/role/grant", { name: "user", perm });
  for (const name of ["root", "user"]) {
    await call("auth/user/add", { name, password: "p" });
    await call("auth/user/grant", { user: name, role: name });
  }
  if (!hasUsers) return () => call("auth/enable", {});
  await call("auth/enable", {});
  admin.token = await signIn("root");
  target.token = await signIn("user");
  return () => call("auth/user/revoke", { name: "user", role: "user" });
}

for (const [title, rule] of Object.entries(RULES)) {
  describe(title, () => {
    for (const [name, { lacks, connect }] of Object.entries(WAYS)) {
      if (lacks.includes(rule.needs) || rule.except?.includes(name)) continue;
      test(name, async (t) => {
        const [target = assert.fail(), ...others] = await start(t, rule);
        const hasUsers = name === "grpc" || name === "json";
        const revoke = rule.isGuarded ? await guard(target, hasUsers) : () => assert.fail();
        await rule.check({ way: (await connect(t, target)) as Way, target, others, revoke });
      });
    }
  });
}
