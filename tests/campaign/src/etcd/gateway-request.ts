/** Requests to etcd's JSON gateway. */

import type { AuthQuery, Command, Operation, WatchRequest } from "@holdfast/kv";
import {
  ALARM_REQUEST,
  AUTH_COMMANDS,
  AUTH_QUERIES,
  AUTHENTICATE_REQUEST,
  COMPACTION_REQUEST,
  DELETE_RANGE_REQUEST,
  LEASE_GRANT_REQUEST,
  LEASE_KEEP_ALIVE_REQUEST,
  LEASE_REVOKE_REQUEST,
  PUT_REQUEST,
  RANGE_REQUEST,
  TXN_REQUEST,
} from "@holdfast/kv/internal";

/** What the comparison sends. While auth is enabled, `caller` is the user that sends it. */
export type Request = (
  | Exclude<Command, { readonly kind: "lease-renew" }>
  | Extract<Operation, { readonly kind: "range" }>
  | ({ readonly kind: "watch" } & WatchRequest)
  | AuthQuery
  | { readonly kind: "authenticate"; readonly name: string; readonly password: string }
) & {
  readonly caller?: string;
  /** The user logged in before the last change of users and roles. */
  readonly hasOldToken?: boolean;
};

type Kind = Request["kind"];
type RequestOf<K extends Kind> = Extract<Request, { readonly kind: K }>;

/** A POST request to `/v3/` + `path`. */
export interface Call {
  readonly path: string;
  readonly body: string;
  readonly token?: string | undefined;
}

/** What writes requests of type `T`. */
type Writer<T> = { toJson(value: T, toBase64: (bytes: Uint8Array) => string): object };

const MESSAGES: { readonly [K in Kind]: Writer<RequestOf<K>> } = {
  range: RANGE_REQUEST,
  watch: { toJson: watchBody },
  put: PUT_REQUEST,
  "delete-range": DELETE_RANGE_REQUEST,
  txn: TXN_REQUEST,
  compact: COMPACTION_REQUEST,
  "lease-grant": LEASE_GRANT_REQUEST,
  "lease-revoke": LEASE_REVOKE_REQUEST,
  "lease-keep-alive": LEASE_KEEP_ALIVE_REQUEST,
  alarm: ALARM_REQUEST,
  authenticate: AUTHENTICATE_REQUEST,
  ...AUTH_COMMANDS,
  ...AUTH_QUERIES,
};

const PATHS: Readonly<Record<Kind, string>> = {
  range: "kv/range",
  watch: "watch",
  put: "kv/put",
  "delete-range": "kv/deleterange",
  txn: "kv/txn",
  compact: "kv/compaction",
  "lease-grant": "lease/grant",
  "lease-revoke": "lease/revoke",
  "lease-keep-alive": "lease/keepalive",
  alarm: "maintenance/alarm",
  "auth-enable": "auth/enable",
  "auth-disable": "auth/disable",
  authenticate: "auth/authenticate",
  "user-add": "auth/user/add",
  "user-delete": "auth/user/delete",
  "user-change-password": "auth/user/changepw",
  "user-grant-role": "auth/user/grant",
  "user-revoke-role": "auth/user/revoke",
  "user-get": "auth/user/get",
  "user-list": "auth/user/list",
  "role-add": "auth/role/add",
  "role-delete": "auth/role/delete",
  "role-grant-permission": "auth/role/grant",
  "role-revoke-permission": "auth/role/revoke",
  "role-get": "auth/role/get",
  "role-list": "auth/role/list",
};

export function callOf(request: Request): Call {
  return { path: PATHS[request.kind], body: JSON.stringify(bodyOf(request.kind, request)) };
}

function bodyOf<K extends Kind>(kind: K, request: RequestOf<K>): object {
  return MESSAGES[kind].toJson(request, toBase64);
}

function watchBody(request: WatchRequest): object {
  const { key, rangeEnd, startRevision, prevKv, noPut, noDelete } = request;
  return {
    create_request: {
      key: toBase64(key),
      range_end: rangeEnd && toBase64(rangeEnd),
      start_revision: startRevision,
      prev_kv: prevKv,
      filters: [...(noPut === true ? ["NOPUT"] : []), ...(noDelete === true ? ["NODELETE"] : [])],
    },
  };
}

export function toBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}
