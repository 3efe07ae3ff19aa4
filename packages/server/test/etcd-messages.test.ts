/** The messages of the server's own services, checked against another implementation. */

import { describe } from "node:test";
import * as cluster from "../src/etcd/cluster-messages.ts";
import * as health from "../src/etcd/health-messages.ts";
import * as lock from "../src/etcd/lock-messages.ts";
import * as maintenance from "../src/etcd/maintenance-messages.ts";

// The tests of another package have no name to import them by.
const PEER = new URL("../../../kv/dist/test/protobuf-peer.js", import.meta.url);
const { testAgainstPeer } = (await import(PEER.href)) as {
  testAgainstPeer(modules: readonly object[], deviations: object): void;
};

describe("the messages of Cluster, Maintenance, Lock, Election and health", () => {
  testAgainstPeer([cluster, health, lock, maintenance], {
    renamed: {
      "LeaderKey.rev": "revision",
      "StatusResponse.dbSize": "size",
      "StatusResponse.dbSizeInUse": "sizeInUse",
      "StatusResponse.dbSizeQuota": "quotaBytes",
      "HashKVResponse.compact_revision": "compactedRevision",
      "HashKVResponse.hash_revision": "revision",
    },
  });
});
