/** Signs in, changes users and roles, and tries the methods that no other part of the run calls. */

import type { Entry } from "@holdfast/raft";
import type { Program } from "../world/program.ts";
import { AREAS, hasPassword, type Identity } from "./auth-history.ts";
import { Endpoint } from "./endpoint.ts";
import { type Need, type Rpcs, rangeOf } from "./rpcs.ts";

type Row = readonly [method: string, request: object, need: Need<unknown>];

export const ROOT: Identity = { user: "root" };
export const ANYONE: Need<unknown> = { row: "access: open methods", least: () => true };

const USERS = ["alice", "bob"] as const;
const USERS_ROW = rootOnly("access: changes of auth and users");
const ROLES_ROW = rootOnly("access: changes of roles");
const STATUS_ROW: Need<unknown> = {
  row: "access: status and alarms",
  least: ({ isUser }) => isUser,
  isLocal: true,
};
const UPKEEP_ROW = { ...rootOnly("access: maintenance"), isLocal: true };
const PASSWORD = "password-";
/** A token lasts five minutes. */
const LONG_AGO_MS = -360_000;

export class AuthRpcs {
  readonly #rpcs: Rpcs;
  /** All that were ever set, or were to be. */
  readonly #passwords: string[] = [];
  readonly #tokens: Identity[] = [];

  constructor(rpcs: Rpcs) {
    this.#rpcs = rpcs;
  }

  applied(program: Program, { data }: Entry): void {
    if (this.#passwords.length === 0 || data.length > 200) return;
    const isHidden = !Buffer.from(data).includes(PASSWORD);
    this.#rpcs.scene.judge.expect("auth: no password is in the log", isHidden, program, () => "");
  }

  /** Each user gets the role for one area. */
  async setUp(): Promise<void> {
    const { dice, scene } = this.#rpcs;
    const steps: (readonly Row[])[] = [
      [
        ...["root", ...USERS].map((name) => this.#withPassword("UserAdd", name)),
        ...AREAS.map((name): Row => ["Auth/RoleAdd", { name }, ROLES_ROW]),
      ],
      [
        grantRole("root", "root"),
        ...USERS.map((user) => grantRole(user, dice.pick(AREAS))),
        ...AREAS.map((area) => grantArea(area, "readwrite")),
      ],
      dice.chance(85) ? [["Auth/AuthEnable", {}, USERS_ROW]] : [],
    ];
    const insist = async ([method, request, need]: Row): Promise<void> => {
      while (!scene.isOver && !scene.world.isOver) {
        const { value, error } = await this.#rpcs.call({ method, request, need, as: ROOT });
        if (value !== undefined || (error !== undefined && error.httpStatus < 500)) return;
        await this.#rpcs.sleep(200);
      }
    };
    for (const step of steps) await Promise.all(step.map(insist));
  }

  /** Mostly one that may use `area` now. Tokens are used long after they have ended. */
  async identity(area?: string): Promise<Identity> {
    const { dice, auth } = this.#rpcs;
    const entitled = auth.now.users.filter(({ roles }) => roles.includes(area ?? "root"));
    const isFit = entitled.length > 0 && dice.chance(75);
    const user = isFit ? dice.pick(entitled).name : dice.pick(["root", ...USERS]);
    const current = this.#passwords.findLast((one) => hasPassword(auth.now, user, one));
    const password = dice.chance(90) ? (current ?? "") : dice.pick(["", ...this.#passwords]);
    const known = this.#tokens.filter((one) => one.user === user).slice(-3);
    const signIn = (): Promise<Identity> => this.#signIn(user, password);
    return await dice.weighted<() => Identity | Promise<Identity>>([
      [1, () => ({})],
      [4, () => ({ user })],
      [2, () => ({ user, password })],
      [4, signIn],
      [known.length > 0 ? 8 : 0, () => dice.pick(known)],
    ])();
  }

  async change(): Promise<void> {
    const { dice, auth } = this.#rpcs;
    const [name, area] = [dice.pick(USERS), dice.pick(AREAS)];
    const user = auth.now.users.find((one) => one.name === name);
    const role = user?.roles[0];
    await this.#call(
      dice.weighted<Row>([
        [role === undefined ? 0 : 4, ["Auth/UserRevokeRole", { name, role }, USERS_ROW]],
        [role === undefined ? 8 : 2, grantRole(name, dice.pick([area, area, area, "root"]))],
        [3, grantArea(area, dice.pick(["read", "write", "readwrite", "readwrite"]))],
        [1, ["Auth/RoleRevokePermission", { role: area, ...rangeOf(area) }, ROLES_ROW]],
        [
          1,
          dice.pick<Row>([
            ["Auth/RoleDelete", { role: area }, ROLES_ROW],
            ["Auth/RoleAdd", { name: area }, ROLES_ROW],
          ]),
        ],
        [3, this.#withPassword("UserChangePassword", dice.pick([name, name, "root"]))],
        [1, ["Auth/UserChangePassword", { name, password: "" }, USERS_ROW]],
        [1, ["Auth/UserDelete", { name }, USERS_ROW]],
        [user === undefined ? 8 : 0, this.#withPassword("UserAdd", name)],
        [this.#rpcs.scene.world.plan.keepsAuth ? 0 : 2, ["Auth/AuthDisable", {}, USERS_ROW]],
        [auth.now.isEnabled ? 1 : 30, ["Auth/AuthEnable", {}, USERS_ROW]],
      ]),
    );
  }

  async probe(): Promise<void> {
    const { dice, scene } = this.#rpcs;
    const [name, role] = [dice.pick(USERS), dice.pick(AREAS)];
    const about = (own: string): Need<unknown> => ({
      row: "access: its own user and roles",
      least: ({ isRoot, names }) => isRoot || names.includes(own),
    });
    const rows: readonly Row[] = [
      [dice.pick(["Auth/AuthStatus", "Health/Check"]), {}, ANYONE],
      ["Auth/UserGet", { name }, about(name)],
      ["Auth/RoleGet", { role }, about(role)],
      ["Auth/UserList", {}, USERS_ROW],
      ["Auth/RoleList", {}, ROLES_ROW],
      [`Maintenance/${dice.pick(["Status", "Alarm"])}`, {}, STATUS_ROW],
      [`Maintenance/${dice.pick(["Defragment", "Hash", "HashKV", "Snapshot"])}`, {}, UPKEEP_ROW],
      ["KV/Compact", { revision: scene.truth.revision - 2 }, rootOnly("access: maintenance")],
    ];
    await this.#call(dice.pick(rows), dice.pick(AREAS));
  }

  async #call([method, request, need]: Row, area?: string): Promise<void> {
    await this.#rpcs.call({ method, request, need, as: await this.identity(area) });
  }

  #withPassword(method: string, name: string): Row {
    const password = `${PASSWORD}${this.#rpcs.scene.nextId()}`;
    this.#passwords.push(password);
    return [`Auth/${method}`, { name, password }, USERS_ROW];
  }

  /** Resolves with no identity if it fails. */
  async #signIn(user: string, password: string): Promise<Identity> {
    const rpcs = this.#rpcs;
    const { auth, dice, scene } = rpcs;
    const [from, usual, isExpired] = [auth.now, rpcs.anyEndpoint(), dice.chance(10)];
    const on = usual && isExpired ? new Endpoint(usual.program, LONG_AGO_MS) : usual;
    if (on === undefined) return {};
    const rpc = { method: "Auth/Authenticate", request: { name: user, password }, need: ANYONE };
    const { value } = await rpcs.call<{ readonly token: string }>({ ...rpc, as: {}, on });
    if (value === undefined) return {};
    const isRight = auth
      .since(from.rank)
      .some((state) => state.isEnabled && hasPassword(state, user, password));
    const detail = (): string => `${user} signs in with "${password}"`;
    scene.judge.expect("auth: only the password signs in", isRight, on.program, detail);
    const token = { text: value.token, from, to: auth.now, isExpired };
    this.#tokens.push({ user, password, token });
    return { user, password, token };
  }
}

export function rootOnly(row: Need<unknown>["row"]): Need<unknown> {
  return { row, least: ({ isRoot }) => isRoot };
}

function grantRole(user: string, role: string): Row {
  return ["Auth/UserGrantRole", { user, role }, USERS_ROW];
}

/** The role of an area has its name. */
function grantArea(name: string, type: string): Row {
  return ["Auth/RoleGrantPermission", { name, permission: { type, ...rangeOf(name) } }, ROLES_ROW];
}
