/** Where and for how long a token is valid, on members with their clocks. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Command, Store } from "@holdfast/kv";
import { Tokens } from "../src/auth/tokens.ts";
import { systemHost } from "../src/system-host.ts";

const MINUTE_MS = 60_000;
const HASH = "root's hash";
const SETUP: readonly Command[] = [
  { kind: "user-add", name: "root", hashedPassword: HASH },
  { kind: "user-grant-role", user: "root", role: "root" },
  { kind: "auth-enable" },
];

class Member {
  readonly store: Store = new Store();
  readonly tokens: Tokens;
  wallMs = 1e12;
  monotonicMs = 0;

  constructor(log: readonly Command[] = SETUP, clusterId = 2 ** 32 - 1) {
    this.tokens = new Tokens(this.store, {
      host: { ...systemHost(), date: () => this.wallMs },
      monotonicNow: () => this.monotonicMs,
      clusterId: () => clusterId,
    });
    this.apply(...log);
  }

  apply(...log: readonly Command[]): void {
    for (const command of log) this.store.apply(command, 0, { user: "root", authRevision: 0 });
  }

  async restore({ store }: Member): Promise<this> {
    const chunks = async function* (): AsyncGenerator<Uint8Array> {
      yield* store.snapshot();
    };
    await this.store.restore(chunks());
    return this;
  }

  issue(): string {
    return this.tokens.issue("root", { hash: HASH, revision: this.store.auth.revision });
  }

  takes(...tokens: readonly string[]): boolean[] {
    return tokens.map((token) => this.tokens.use(token) !== undefined);
  }
}

test("a token is valid for five minutes in both directions of the clock, and stays expired", () => {
  for (const minutes of [-60, -5.01, -5, 0, 5, 5.01]) {
    const issuer = new Member();
    const token = issuer.issue();
    for (const member of [issuer, new Member()]) {
      for (const stepMs of [minutes * MINUTE_MS, -minutes * MINUTE_MS]) {
        member.wallMs += stepMs;
        assert.deepEqual(member.takes(token), [Math.abs(minutes) <= 5], `${minutes} minutes`);
      }
    }
  }
});

test("a wall clock that is set back gives an unused token no more time", () => {
  const member = new Member();
  const token = member.issue();
  member.monotonicMs += 6 * MINUTE_MS;
  assert.deepEqual(member.takes(token), [false]);
});

test("disabling auth ends tokens on each member, also after a replay or a snapshot", async () => {
  const log: Command[] = [{ kind: "auth-disable" }, { kind: "auth-enable" }];
  const [issuer, user, behind] = [new Member(), new Member(), new Member()];
  const before = issuer.issue();
  const sessions = [user, behind].map(({ tokens }) => tokens.use(before));
  for (const member of [issuer, user]) member.apply(...log);
  const after = issuer.issue();
  const restarted = [new Member([...SETUP, ...log]), await new Member([]).restore(issuer)];
  for (const member of [issuer, user, await behind.restore(issuer), ...restarted]) {
    assert.deepEqual(member.takes(before, after), [false, true]);
  }
  for (const session of sessions) assert.equal(session?.isValid, false);
});

test("a token outlasts other changes of auth, and a snapshot that brings none", async () => {
  const log: Command[] = [{ kind: "role-add", name: "other" }, { kind: "auth-enable" }];
  const issuer = new Member();
  const token = issuer.issue();
  issuer.apply(...log);
  for (const member of [issuer, await new Member([...SETUP, ...log]).restore(issuer)]) {
    assert.deepEqual(member.takes(token), [true]);
  }
});

test("a cluster that is restored from a backup shares no tokens with its source", async () => {
  for (const clusterId of [1, 999_982, Number.MAX_SAFE_INTEGER]) {
    const source = new Member();
    const restored = await new Member([], clusterId).restore(source);
    const tokens = [source.issue(), restored.issue()];
    assert.deepEqual(source.takes(...tokens), [true, false]);
    assert.deepEqual(restored.takes(...tokens), [false, true]);
  }
});
