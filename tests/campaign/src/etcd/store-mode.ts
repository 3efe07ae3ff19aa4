/** Compares a bare store with an etcd, which is reached through its JSON gateway. */

import type { StoreErrorCode } from "@holdfast/kv";
import type { Mode } from "./comparison.ts";
import { KEY_ERRORS, KEY_KINDS } from "./draw-request.ts";
import type { Etcd } from "./etcd.ts";
import { callOf, type Request } from "./gateway-request.ts";
import { STORE_DIFFERENCES } from "./known-differences.ts";
import { type ComparedEtcd, type ComparedStore, Pair } from "./pair.ts";
import { runSequence } from "./sequences.ts";

const AUTH_KINDS: readonly Request["kind"][] = [
  "auth-enable",
  "auth-disable",
  "authenticate",
  "user-add",
  "user-delete",
  "user-change-password",
  "user-grant-role",
  "user-revoke-role",
  "user-get",
  "user-list",
  "role-add",
  "role-delete",
  "role-grant-permission",
  "role-revoke-permission",
  "role-get",
  "role-list",
];

/** Requests without a permission aren't sent, as etcd 3.4 might panic. */
const AUTH_ERRORS: readonly StoreErrorCode[] = [
  "user-empty",
  "user-exists",
  "user-not-found",
  "role-empty",
  "role-exists",
  "role-not-found",
  "role-not-granted",
  "permission-not-granted",
  "permission-denied",
  "root-user-missing",
  "root-role-missing",
  "invalid-auth-management",
  "old-auth-revision",
  "auth-not-enabled",
  "authentication-failed",
];

export function storeMode(
  startEtcd: () => Promise<ComparedEtcd & Pick<Etcd, "stop">>,
  createStore: () => ComparedStore,
): Mode<Request> {
  return {
    kinds: [...KEY_KINDS, "watch", ...AUTH_KINDS],
    errors: [...KEY_ERRORS, ...AUTH_ERRORS],
    knownDifferences: STORE_DIFFERENCES,
    async start() {
      const etcd = await startEtcd();
      const pair = new Pair(etcd, createStore());
      return {
        ask: (request) => pair.ask(request),
        run: (seed, ask) => runSequence(pair, seed, ask).finally(() => pair.closeWatch()),
        stop: () => etcd.stop(),
      };
    },
    describe(request) {
      const { path, body } = callOf(request);
      return `${path} ${body}${request.caller === undefined ? "" : ` as ${request.caller}`}`;
    },
  };
}
