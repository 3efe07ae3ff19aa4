/** The messages of the service Maintenance. The names and numbers are those of etcd's rpc.proto. */

import {
  BOOL,
  BYTES,
  HEADER,
  INT64,
  Message,
  optional,
  STATUS_RESPONSE,
  STRING,
  single,
  UINT64,
  type WithHeader,
} from "@holdfast/kv";

/** Unlike numbers of 64 bits, it isn't text in JSON. */
const UINT32: typeof UINT64 = {
  ...UINT64,
  name: "uint32",
  read(reader) {
    reader.varint();
    return reader.low >>> 0;
  },
  toJson: (value) => value,
};

interface DowngradeInfo {
  readonly enabled: boolean;
  readonly targetVersion: string;
}

const DOWNGRADE_INFO: Message<DowngradeInfo> = new Message("DowngradeInfo", {
  enabled: single(1, "enabled", BOOL),
  targetVersion: single(2, "targetVersion", STRING),
});

export type Status = Parameters<typeof STATUS_RESPONSE.encode>[0] & {
  readonly isLearner: boolean;
  readonly storageVersion: string;
  readonly quotaBytes: number;
  readonly downgradeInfo: DowngradeInfo | undefined;
};

/** With the fields that etcd has added up to 3.6. */
export const FULL_STATUS_RESPONSE: Message<Status> = new Message("StatusResponse", {
  ...STATUS_RESPONSE.fields,
  isLearner: single(10, "isLearner", BOOL),
  storageVersion: single(11, "storageVersion", STRING),
  quotaBytes: single(12, "dbSizeQuota", INT64),
  downgradeInfo: optional(13, "downgradeInfo", DOWNGRADE_INFO),
});

/** Any response with nothing but a header. */
export const HEADER_RESPONSE: Message<WithHeader> = new Message("HeaderResponse", {
  header: HEADER,
});

export const HASH_RESPONSE: Message<WithHeader & { readonly hash: number }> = new Message(
  "HashResponse",
  { header: HEADER, hash: single(2, "hash", UINT32) },
);

export const HASH_KV_REQUEST: Message<{ readonly revision: number }> = new Message(
  "HashKVRequest",
  { revision: single(1, "revision", INT64) },
);

export const HASH_KV_RESPONSE: Message<
  WithHeader & {
    readonly hash: number;
    readonly compactedRevision: number;
    readonly revision: number;
  }
> = new Message("HashKVResponse", {
  header: HEADER,
  hash: single(2, "hash", UINT32),
  compactedRevision: single(3, "compact_revision", INT64),
  revision: single(4, "hash_revision", INT64),
});

export interface SnapshotResponse extends WithHeader {
  /** After this blob, without the checksum at the end. */
  readonly remainingBytes: number;
  readonly blob: Uint8Array;
  readonly version: string;
}

export const SNAPSHOT_RESPONSE: Message<SnapshotResponse> = new Message("SnapshotResponse", {
  header: HEADER,
  remainingBytes: single(2, "remaining_bytes", UINT64),
  blob: single(3, "blob", BYTES),
  version: single(4, "version", STRING),
});
