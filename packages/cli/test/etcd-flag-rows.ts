/** What each of etcd's settings means here, with the values that real configurations have. */

import {
  admits,
  compacts,
  type Form,
  get,
  listed,
  type Probe,
  put,
  quota,
  txn,
} from "./etcd-flag-scene.ts";

export interface Meaning {
  /** The server's options by their paths, and `logLevel`. */
  readonly gives?: Readonly<Record<string, unknown>>;
  /** The lines at the start. Default: none. */
  readonly says?: RegExp;
  readonly refuses?: RegExp;
  /** What a running server answers, and then etcd if that differs. */
  readonly shows?: readonly (readonly [probe: Probe, answer: unknown, ofEtcd?: unknown])[];
  /** Settings that it needs. They don't count as tested by this row. */
  readonly beside?: string;
  /** Default: all. */
  readonly forms?: readonly Form[];
}

type Row = readonly [settings: string, meaning: Meaning];

const WORKS = [[put(), 200]] as const;
const BY_NAME = put(1, { host: "db.example:2379" });
const HOUR_MS = 3_600_000;
const MAX = Number.MAX_SAFE_INTEGER;

const MEMBERS: readonly Row[] = [
  ["name=007 initial-cluster=007=http://$PEER", { shows: [[listed("name"), "007"]] }],
  ["data-dir=$DIR/a.b", { gives: { dir: "$DIR/a.b" }, shows: WORKS }],
  [
    "listen-client-urls=http://$CLIENT,http://$SPARE",
    { shows: [...WORKS, [get("http://$SPARE/version"), 200]] },
  ],
  ["listen-client-urls=unix://a:1", { refuses: /must have URLs like/ }],
  ["advertise-client-urls=http://$SPARE", { shows: [[listed("clientURLs"), "http://$SPARE"]] }],
  [
    "advertise-client-urls=http://$SPARE,http://$CLIENT",
    { gives: { advertise: ["http://$SPARE", "http://$CLIENT"] } },
  ],
  [
    "listen-peer-urls=http://$SPARE,http://$PEER",
    { gives: { listen: "$PEER" }, says: /^listens for peers only on/, shows: WORKS },
  ],
  [
    "initial-advertise-peer-urls=http://$SPARE initial-cluster=default=http://$SPARE",
    { gives: { listen: "$PEER" }, shows: [[listed("peerURLs"), "http://$SPARE"]] },
  ],
  [
    `initial-advertise-peer-urls=http://$SPARE,http://$PEER listen-peer-urls=http://$SPARE,http://$PEER
    initial-cluster=default=http://$PEER,default=http://$SPARE`,
    { gives: { listen: "$PEER", peers: { 1: "$PEER" } }, says: /advertises only/, shows: WORKS },
  ],
  [
    "initial-cluster=z=http://$SPARE,default=http://$PEER,a=http://$OTHER,",
    { gives: { id: 2, peers: { 1: "$OTHER", 2: "$PEER", 3: "$SPARE" } } },
  ],
  [
    "initial-cluster=default=http://$PEER,z=http://$SPARE,z=http://$OTHER",
    { gives: { peers: { 1: "$PEER", 2: "$SPARE" } }, says: /^uses only the first URL of z in/ },
  ],
  ["initial-cluster-state=new", { shows: WORKS }],
  ["initial-cluster-state=existing", { refuses: /must list the running members/ }],
  // Founders of different releases must derive the same mark.
  ["initial-cluster-token=etcd-cluster", { gives: { foundingMark: 439 } }],
  ["initial-cluster-token=0", { gives: { foundingMark: 11493 } }],
  [
    "election-timeout=500 heartbeat-interval=0x32",
    { gives: { "timing.electionTimeoutMs": 500, "timing.heartbeatMs": 50 }, shows: WORKS },
  ],
  ["election-timeout=0", { refuses: /must be a whole number from 10/ }],
  ["heartbeat-interval=0", { refuses: /must be a whole number from 1 to 500/ }],
];

const ACCESS: readonly Row[] = [
  ["host-whitelist=*", { shows: [[BY_NAME, 200]] }],
  ["host-whitelist=a.example,*", { shows: [[BY_NAME, 200]] }],
  [
    "host-whitelist=a.example,db.example",
    {
      says: /^also answers to IP addresses/,
      shows: [
        [BY_NAME, 200],
        [put(1, { host: "b.example" }), 403, 421],
        [put(), 200, 421],
      ],
    },
  ],
  [
    "listen-metrics-urls=http://$METRICS,http://$SPARE",
    {
      shows: [
        [get("http://$SPARE/metrics", { host: "db.example" }), 200],
        [get("http://$METRICS/health", { host: "db.example" }), 200],
        [get("http://$SPARE/v3/kv/range"), 404],
      ],
    },
  ],
  [
    "cors=*",
    {
      says: /cors; web pages of other origins are refused/,
      shows: [[put(1, { origin: "http://a.example" }), 403, 200]],
    },
  ],
  ["cors=http://a.example", { refuses: /is not supported/ }],
  ["auth-token=simple,ttl=5m", { shows: WORKS }],
  ["auth-token=jwt,ttl=5m", { refuses: /is not supported/ }],
];

const LIMITS: readonly Row[] = [
  ["quota-backend-bytes=8589934592", { shows: [[quota, 2 ** 33]] }],
  ["quota-backend-bytes=8.589934592e+09", { forms: ["file"], shows: [[quota, 2 ** 33]] }],
  ["quota-backend-bytes=010000000", { shows: [[quota, 2 ** 21]] }],
  ["quota-backend-bytes=0", { gives: { quotaBytes: undefined }, shows: WORKS }],
  ["quota-backend-bytes=-1", { gives: { quotaBytes: Number.POSITIVE_INFINITY } }],
  ["quota-backend-bytes=-5", { gives: { quotaBytes: Number.POSITIVE_INFINITY }, shows: WORKS }],
  ["quota-backend-bytes=9223372036854775807", { gives: { quotaBytes: MAX }, shows: WORKS }],
  ["quota-backend-bytes=8GB", { refuses: /must be a whole number/ }],
  ["max-request-bytes=1000", { shows: [...WORKS, [put(1001), 400]] }],
  ["max-request-bytes=10485760", { shows: [[put(1_800_000), 200]] }],
  ["max-request-bytes=0", { says: /^uses the default for/, shows: [[put(), 200, 400]] }],
  [
    "max-request-bytes=104857600",
    { gives: { "etcd.limits.requestBytesMax": 32 << 20 }, says: /up to 32 MiB/, shows: WORKS },
  ],
  [
    "max-txn-ops=200",
    {
      shows: [
        [txn(200), 200],
        [txn(201), 400],
      ],
    },
  ],
  ["max-txn-ops=0", { says: /^uses the default for/, shows: [[txn(1), 200, 400]] }],
  ["snapshot-count=9", { gives: { snapshot: { everyEntries: 9 } } }],
  ["snapshot-count=0", { gives: { snapshot: undefined }, shows: WORKS }],
  [
    "snapshot-count=18446744073709551615",
    { gives: { "snapshot.everyEntries": MAX }, shows: WORKS },
  ],
];

const [MODE, RETENTION] = ["auto-compaction-mode", "auto-compaction-retention"];
const PROGRESS = "experimental-watch-progress-notify-interval";
const keeps = (mode: string, retention: number) => ({ "etcd.autoCompaction": { mode, retention } });
const HOURLY = keeps("periodic", HOUR_MS);
const KEEPS_ALL = { "etcd.autoCompaction": undefined };
const NO_MODE = /^compacts periodically, although .* has no auto-compaction-mode/m;

const UPKEEP: readonly Row[] = [
  [`${MODE}=periodic ${RETENTION}=1s`, { shows: [[compacts, true]] }],
  [`${MODE}=periodic ${RETENTION}=010`, { gives: keeps("periodic", 10 * HOUR_MS) }],
  [`${RETENTION}=1`, { forms: ["flags", "variables"], gives: HOURLY }],
  [`${RETENTION}=1`, { forms: ["file"], gives: HOURLY, says: NO_MODE }],
  [`${MODE}= ${RETENTION}=1`, { forms: ["flags", "file"], gives: HOURLY, says: NO_MODE }],
  [`${RETENTION}=0`, { gives: KEEPS_ALL }],
  [`${RETENTION}=1d`, { refuses: /must be a duration/ }],
  [`${RETENTION}=-1`, { refuses: /must not be negative/ }],
  [`${MODE}=revision ${RETENTION}=010`, { gives: keeps("revision", 10) }],
  [`${MODE}=revision ${RETENTION}=0s`, { gives: KEEPS_ALL, shows: WORKS }],
  [
    `${MODE}=revision ${RETENTION}=5m`,
    { gives: keeps("revision", 3e11), says: /^keeps 300000000000 revisions/, shows: WORKS },
  ],
  [`${PROGRESS}=1m5.5s`, { gives: { "etcd.limits.progressMs": 65_500 } }],
  [`${PROGRESS}=5000000000`, { forms: ["file"], gives: { "etcd.limits.progressMs": 5000 } }],
  [`${PROGRESS}=1ms`, { gives: { "etcd.limits.progressMs": 100 } }],
  [`${PROGRESS}=0`, { gives: { "etcd.limits": {} } }],
  [
    `${PROGRESS}=-1s`,
    { forms: ["flags", "variables"], gives: { "etcd.limits": {} }, shows: WORKS },
  ],
  ["log-level=WARN", { gives: { logLevel: "warn" } }],
  ["log-level=dpanic", { gives: { logLevel: "error" }, shows: WORKS }],
  ["log-level=warning", { refuses: /must be one of/ }],
  ["debug=true", { gives: { logLevel: "debug" } }],
  ["debug=false", { gives: { logLevel: "info" } }],
];

const HTTPS = "listen-client-urls=https://$CLIENT advertise-client-urls=https://$CLIENT";
const PAIR = "cert-file=$DIR/member.crt key-file=$DIR/member.key";
const CA = "trusted-ca-file=$DIR/ca.crt";
const CLIENTS = `${HTTPS} ${PAIR} ${CA} client-cert-auth=true`;
const PEER_HTTPS = `listen-peer-urls=https://$PEER initial-advertise-peer-urls=https://$PEER
  initial-cluster=default=https://$PEER`;
const PEER_FILES = `${PAIR} ${CA}`.replace(/\S+/g, "peer-$&");
const PEERS = `${PEER_HTTPS} ${PEER_FILES}`;
const BOTH = `${CLIENTS} ${PEERS}`;
const FILES = {
  certificateFile: "$DIR/member.crt",
  keyFile: "$DIR/member.key",
  caFile: "$DIR/ca.crt",
};
const PEER_TLS = { tls: { ...FILES, minVersion: "TLSv1.2" } };
const ALICE = [admits("alice"), true] as const;
const NOT_BOB = [ALICE, [admits("bob"), false]] as const;
const NO_STRANGER = [ALICE, [admits(), false]] as const;
const SUITES = ["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"];
const withCipher = (ciphers: string) => admits("alice", { ciphers, maxVersion: "TLSv1.2" });
const NAMELESS = "etcd.ignoresCertificateNames";

const CLIENT_TLS: readonly Row[] = [
  [PAIR, { beside: HTTPS, shows: [[admits(), true]] }],
  ["cert-file=", { beside: HTTPS, refuses: /cert-file is missing/ }],
  [`${PAIR} ${CA} client-cert-auth=true`, { says: /cert.auth.* uses no TLS there/i, shows: WORKS }],
  [
    `${CA} client-cert-auth=false`,
    { beside: CLIENTS, gives: { [NAMELESS]: true }, says: /^takes no user/, shows: NO_STRANGER },
  ],
  [
    "client-cert-auth=true",
    { beside: CLIENTS, gives: { clientTls: FILES, [NAMELESS]: undefined }, shows: NO_STRANGER },
  ],
  ["client-cert-auth=1", { beside: `${HTTPS} ${PAIR}`, refuses: /needs trusted-ca-file/ }],
  ["client-crl-file=$DIR/bob.crl", { beside: CLIENTS, shows: NOT_BOB }],
  ["client-crl-file=a", { beside: `${HTTPS} ${PAIR}`, refuses: /needs trusted-ca-file/ }],
  ["client-cert-allowed-cn=carol,alice", { beside: CLIENTS, shows: NOT_BOB }],
  ["client-cert-allowed-hostname=alice.example", { beside: CLIENTS, shows: NOT_BOB }],
  ["client-cert-allowed-hostname=*", { beside: CLIENTS, shows: [[admits("alice"), false]] }],
  [
    "client-cert-allowed-hostname=a,b",
    { beside: BOTH, gives: { "clientTls.allowedHosts": ["a", "b"], ...PEER_TLS } },
  ],
  ["auto-tls=true peer-auto-tls=true", { says: /: auto-tls, peer-auto-tls$/, shows: WORKS }],
  [
    "auto-tls=true peer-auto-tls=true",
    { beside: BOTH, says: /: auto-tls, peer/, shows: NO_STRANGER },
  ],
  ["auto-tls=true", { beside: HTTPS, refuses: /auto.tls.* is not supported/i }],
];

const PEER_TLS_ROWS: readonly Row[] = [
  [PEER_FILES, { beside: PEER_HTTPS, gives: PEER_TLS, shows: WORKS }],
  ["peer-trusted-ca-file=", { beside: PEERS, refuses: /peers always verify each other/ }],
  ["peer-auto-tls=true", { beside: PEER_HTTPS, refuses: /auto.tls.* is not supported/i }],
  ["peer-client-cert-auth=true", { beside: PEERS, gives: { ...PEER_TLS, [NAMELESS]: true } }],
  ["peer-client-cert-auth=false", { beside: PEERS, gives: PEER_TLS }],
  ["peer-client-cert-auth=true", { says: /cert.auth.* uses no TLS there/i }],
  [
    "peer-client-cert-auth=false client-cert-auth=false auto-tls=false",
    { gives: { tls: undefined } },
  ],
  [
    "peer-client-cert-file=$DIR/spiffe.crt peer-client-key-file=$DIR/spiffe.key",
    { beside: PEERS, gives: { "tls.clientKeyFile": "$DIR/spiffe.key" }, shows: WORKS },
  ],
  ["peer-client-cert-file=a", { beside: PEERS, refuses: /needs peer-client-key-file/ }],
  [
    "peer-crl-file=$DIR/bob.crl",
    { beside: BOTH, gives: { "tls.crlFile": "$DIR/bob.crl", clientTls: FILES } },
  ],
  ["peer-crl-file=a", { says: /crl.file.* uses no TLS there/i }],
  ["peer-cert-allowed-cn=a,b", { beside: PEERS, gives: { "tls.allowedCommonNames": ["a", "b"] } }],
  ["peer-cert-allowed-cn=,", { beside: PEERS, refuses: /must have at least one name/ }],
  ["peer-cert-allowed-hostname=a,b", { beside: PEERS, gives: { "tls.allowedHosts": ["a", "b"] } }],
  [
    "peer-cert-allowed-cn=a peer-cert-allowed-hostname=b",
    { beside: PEERS, refuses: /can't be combined/ },
  ],
];

const PROTOCOL: readonly Row[] = [
  [
    "tls-min-version=TLS1.3",
    {
      beside: BOTH,
      gives: { "tls.minVersion": "TLSv1.3" },
      shows: [ALICE, [admits("alice", { maxVersion: "TLSv1.2" }), false]],
    },
  ],
  [
    "tls-max-version=TLS1.2",
    {
      beside: BOTH,
      gives: { "tls.maxVersion": "TLSv1.2" },
      shows: [ALICE, [admits("alice", { minVersion: "TLSv1.3" }), false]],
    },
  ],
  ["tls-min-version=TLS1.3", { says: /min.version.* uses no TLS there/i }],
  ["tls-min-version=1.3", { beside: BOTH, refuses: /must be TLS1.2 or TLS1.3/ }],
  [
    "tls-min-version=TLS1.3 tls-max-version=TLS1.2",
    { beside: BOTH, refuses: /max.version.* must not/i },
  ],
  [
    `cipher-suites=${SUITES}`,
    {
      beside: BOTH,
      gives: { "tls.cipherSuites": SUITES },
      shows: [
        [withCipher("ECDHE-ECDSA-AES128-GCM-SHA256"), true],
        [withCipher("ECDHE-ECDSA-AES256-GCM-SHA384"), false],
      ],
    },
  ],
  [`cipher-suites=${SUITES} tls-min-version=TLS1.3`, { beside: BOTH, refuses: /has no effect/ }],
  [`cipher-suites=${SUITES},HIGH`, { beside: BOTH, refuses: /must have names like .*"HIGH"/ }],
];

export const ROWS: readonly Row[] = [
  ...MEMBERS,
  ...ACCESS,
  ...LIMITS,
  ...UPKEEP,
  ...CLIENT_TLS,
  ...PEER_TLS_ROWS,
  ...PROTOCOL,
];
