/** The service Auth: users, roles and tokens. */

import type { AuthQuery, Command } from "@holdfast/kv";
import {
  AUTH_ANSWERS,
  AUTH_COMMAND_RESPONSE,
  AUTH_COMMANDS,
  AUTH_QUERIES,
  AUTH_STATUS_RESPONSE,
  AUTHENTICATE_REQUEST,
  AUTHENTICATE_RESPONSE,
  EMPTY_REQUEST,
} from "@holdfast/kv";
import type { Gate } from "../auth/gate.ts";
import type { Access } from "../rpc/call.ts";
import { type Decoding, type Encoding, type Method, unary } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { RpcError, storeError } from "../service/rpc-error.ts";

type AuthCommand = Extract<Command, { readonly kind: keyof typeof AUTH_COMMANDS }>;

const COMMANDS: readonly [AuthCommand["kind"], name: string, path: string][] = [
  ["auth-enable", "AuthEnable", "enable"],
  ["auth-disable", "AuthDisable", "disable"],
  ["user-add", "UserAdd", "user/add"],
  ["user-delete", "UserDelete", "user/delete"],
  ["user-change-password", "UserChangePassword", "user/changepw"],
  ["user-grant-role", "UserGrantRole", "user/grant"],
  ["user-revoke-role", "UserRevokeRole", "user/revoke"],
  ["role-add", "RoleAdd", "role/add"],
  ["role-delete", "RoleDelete", "role/delete"],
  ["role-grant-permission", "RoleGrantPermission", "role/grant"],
  ["role-revoke-permission", "RoleRevokePermission", "role/revoke"],
];

/** Users can ask about themselves and their roles. */
const QUERIES: readonly [AuthQuery["kind"], name: string, path: string, Access][] = [
  ["user-get", "UserGet", "user/get", "user"],
  ["user-list", "UserList", "user/list", "root"],
  ["role-get", "RoleGet", "role/get", "user"],
  ["role-list", "RoleList", "role/list", "root"],
];

export function authMethods(service: KvService, gate: Gate): Method[] {
  return [
    unary({
      name: "etcdserverpb.Auth/Authenticate",
      paths: ["auth/authenticate"],
      access: "anyone",
      request: AUTHENTICATE_REQUEST,
      response: AUTHENTICATE_RESPONSE,
      async answer({ name, password }) {
        const token = await gate.authenticate(name, password);
        return { header: service.headerAt(service.store.local.revision), token };
      },
    }),
    unary({
      name: "etcdserverpb.Auth/AuthStatus",
      paths: ["auth/status"],
      access: "anyone",
      request: EMPTY_REQUEST,
      response: AUTH_STATUS_RESPONSE,
      answer: () =>
        service.ask(({ auth, revision }) => ({
          header: service.headerAt(revision),
          enabled: auth.isEnabled,
          authRevision: auth.revision,
        })),
    }),
    ...COMMANDS.map(([kind, name, path]) =>
      unary({
        name: `etcdserverpb.Auth/${name}`,
        paths: [`auth/${path}`],
        request: AUTH_COMMANDS[kind] as Decoding<AuthCommand>,
        response: AUTH_COMMAND_RESPONSE,
        answer: async (command, call) => service.execute(await withHash(command, gate), call),
      }),
    ),
    ...QUERIES.map((row) => queryMethod(service, row)),
  ];
}

function queryMethod(service: KvService, row: (typeof QUERIES)[number]): Method {
  const [kind, name, path, access] = row;
  return unary({
    name: `etcdserverpb.Auth/${name}`,
    paths: [`auth/${path}`],
    access,
    request: AUTH_QUERIES[kind] as Decoding<AuthQuery>,
    response: AUTH_ANSWERS[kind] as Encoding<object>,
    isRead: true,
    async answer(query, call) {
      const answer = await service.ask(({ auth }) => auth.answer(query, call.caller));
      if (typeof answer === "string") throw storeError(answer);
      return { header: service.headerAt(service.store.local.revision), ...answer };
    },
  });
}

/** A password must not enter the log. */
async function withHash(command: AuthCommand, { passwords }: Gate): Promise<AuthCommand> {
  if (command.kind !== "user-add" && command.kind !== "user-change-password") return command;
  const { password = "", hashedPassword = "" } = command;
  if (command.kind === "user-add" && command.options?.noPassword === true) {
    return { ...command, password: "", hashedPassword: "" };
  }
  if (password === "" && hashedPassword !== "") {
    const message = "hashedPassword isn't supported, as this server has no bcrypt: send password";
    throw new RpcError("invalid-argument", message);
  }
  return { ...command, password: "", hashedPassword: await passwords.hash(password) };
}
