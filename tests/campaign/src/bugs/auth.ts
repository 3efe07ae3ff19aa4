/** Planted bugs in the store's permissions (catalogue section J). */

import type { PlantedBug } from "./bug.ts";
import { BY_STORE } from "./checks.ts";

const AUTH = "kv/auth/auth.js";

export const AUTH_BUGS: readonly PlantedBug[] = [
  {
    name: "inner-transaction-unchecked",
    title: "The permissions for transactions inside of others aren't checked",
    cites: ["J16"],
    changes: [
      {
        file: "kv/auth/caller-check.js",
        find: "(operation) => this.whyForbidden(operation)",
        put: '(operation) => operation.kind === "txn" ? undefined : this.whyForbidden(operation)',
      },
    ],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "revoked-permission-remembered",
    title: "Nodes go on with the permissions that they have worked out before a change",
    cites: ["J16"],
    changes: [{ file: AUTH, find: "this.#covered.clear();", put: "" }],
    ...BY_STORE,
    seedsMax: 500,
  },
  {
    name: "auth-revision-not-restored",
    title: "A restored node takes callers who were checked before a change of permissions",
    cites: ["J16"],
    changes: [{ file: AUTH, find: "this.revision = state.revision;", put: "this.revision = 1;" }],
    ...BY_STORE,
    recipe: "snapshot-storm",
    seedsMax: 500,
  },
];
