/** The frames of a snapshot: a length of 4 bytes, little-endian, and a message of protobuf. */

import type { Role, User } from "../auth/accounts.ts";
import type { AuthState } from "../auth/auth.ts";
import type { PackFile } from "../packs/pack-files.ts";
import { PERMISSION } from "../protobuf/auth-requests.ts";
import { optional, repeated, single } from "../protobuf/field.ts";
import { KEY_VALUE, writeVersion } from "../protobuf/key-value.ts";
import { Message } from "../protobuf/message.ts";
import { LENGTH_DELIMITED } from "../protobuf/proto-reader.ts";
import { ProtoWriter } from "../protobuf/proto-writer.ts";
import { ALARM } from "../protobuf/requests.ts";
import { BOOL, BYTES, INT64, LEASE_ID, STRING } from "../protobuf/scalar.ts";
import type { Alarm } from "../request.ts";
import type { KeyValue } from "../response.ts";
import type { Gap } from "../storage/key-space.ts";
import type { Versions } from "../storage/versions.ts";
import type { LeaseTerm } from "../store/leases.ts";

/** A part of the store. Each list continues that of the frame before. */
export interface Frame {
  readonly revision: number;
  readonly compactedRevision: number;
  /** The log time of the last command. */
  readonly timeMs: number;
  /** Only in the first frame. */
  readonly auth: AuthState | undefined;
  /** Like `auth`. */
  readonly alarms: readonly Alarm[];
  /** Like `auth`. From version 2 on. */
  readonly gaps: readonly Gap[];
  readonly leases: readonly LeaseTerm[];
  /** Keys that haven't changed since the compacted revision, in order. */
  readonly state: readonly KeyValue[];
  /** All versions since the compacted revision, in the order in which they were written. */
  readonly changes: readonly KeyValue[];
  /** From version 3 on, in place of `state` and `changes`. Its bytes follow the frame. */
  readonly pack?: ListedPack | undefined;
  readonly isLast: boolean;
}

interface ListedPack extends PackFile {
  readonly rows: number;
  /** A bit for each row. */
  readonly needed: Uint8Array;
}

const PACK: Message<ListedPack> = new Message("Pack", {
  id: single(1, "id", INT64),
  length: single(2, "length", INT64),
  crc: single(3, "crc", INT64),
  rows: single(4, "rows", INT64),
  needed: single(5, "needed", BYTES),
});

const LEASE: Message<LeaseTerm> = new Message("Lease", {
  id: single(1, "id", LEASE_ID),
  ttlS: single(2, "ttl_s", INT64),
  deadlineMs: single(3, "deadline_ms", INT64),
});

const GAP: Message<Gap> = new Message("Gap", {
  after: single(1, "after", INT64),
  before: single(2, "before", INT64),
});

const USER: Message<User> = new Message("User", {
  name: single(1, "name", STRING),
  hashedPassword: single(2, "hashed_password", STRING),
  noPassword: single(3, "no_password", BOOL),
  roles: repeated(4, "roles", STRING),
});

const ROLE: Message<Role> = new Message("Role", {
  name: single(1, "name", STRING),
  permissions: repeated(2, "permissions", PERMISSION),
});

const AUTH: Message<AuthState> = new Message("Auth", {
  isEnabled: single(1, "is_enabled", BOOL),
  revision: single(2, "revision", INT64),
  users: repeated(3, "users", USER),
  roles: repeated(4, "roles", ROLE),
});

const FRAME: Message<Frame> = new Message("SnapshotFrame", {
  revision: single(1, "revision", INT64),
  compactedRevision: single(2, "compacted_revision", INT64),
  leases: repeated(3, "leases", LEASE),
  state: repeated(4, "state", KEY_VALUE),
  changes: repeated(5, "changes", KEY_VALUE),
  isLast: single(6, "is_last", BOOL),
  auth: optional(7, "auth", AUTH),
  timeMs: single(8, "time_ms", INT64),
  alarms: repeated(9, "alarms", ALARM),
  gaps: repeated(10, "gaps", GAP),
  pack: optional(11, "pack", PACK),
});

export const LENGTH_BYTES = 4;

export const EMPTY_FRAME: Frame = FRAME.decode(new Uint8Array(0)) as Frame;

export function encodeFrame(frame: Frame): Uint8Array {
  const writer = new ProtoWriter();
  FRAME.writeFields(writer, frame);
  return withLength(writer).slice();
}

/** The lists `state` and `changes` of a frame, as numbers of versions. */
export interface StoredLists {
  readonly versions: Versions;
  readonly state: readonly number[];
  readonly changes: readonly number[];
}

/** A frame that has nothing but these lists. It is valid until `scratch` is used again. */
export function encodeVersions(
  scratch: ProtoWriter,
  { revision, compactedRevision, timeMs }: Frame,
  lists: StoredLists,
): Uint8Array {
  scratch.reset();
  FRAME.writeFields(scratch, { ...EMPTY_FRAME, timeMs });
  for (const name of ["changes", "state"] as const) {
    const tag = (FRAME.fields[name].number << 3) | LENGTH_DELIMITED;
    for (const version of lists[name].toReversed()) {
      writeVersion(scratch, lists.versions, version);
      scratch.varint(tag, 0);
    }
  }
  FRAME.writeFields(scratch, { ...EMPTY_FRAME, revision, compactedRevision });
  return withLength(scratch);
}

export function withLength(writer: ProtoWriter): Uint8Array {
  writer.raw(lengthBytesOf(writer.length));
  return writer.view();
}

export function lengthBytesOf(length: number): Uint8Array {
  return Uint8Array.of(length, length >>> 8, length >>> 16, length >>> 24);
}

/** Throws if the message is not a frame. */
export function decodeFrame(message: Uint8Array): Frame {
  const frame = FRAME.decode(message);
  if (frame === undefined) throw new Error("The snapshot of the store is damaged");
  return frame;
}
