/** `holdfast serve` in etcd's place. */

import { type Access, NO_SECRET, secretsFromEnv } from "@holdfast/node";
import { asUsage } from "../../program/cli-error.ts";
import { backupOption } from "../backup-flags.ts";
import { withNumbersBesideEtcd } from "../number-flags.ts";
import { priorityVariable } from "../priority-variable.ts";
import { clientNames, http2In, type Launch, LOG_LEVELS } from "../serve-options.ts";
import { checkEtcdStart } from "../unused-settings.ts";
import { etcdOptions } from "./etcd-options.ts";
import { findPlace } from "./find-place.ts";
import { noteUnusedPeerUrls, peerListener } from "./peer-settings.ts";
import { type Env, readSettings } from "./read-settings.ts";
import { noteUnusedTls } from "./tls-settings.ts";

/** `note` gets lines for the log. Rejects with `CliError`, or like `openServer`. */
export async function etcdLaunch(
  argv: readonly string[],
  env: Env,
  note: (line: string) => void,
): Promise<Launch> {
  const read = await readSettings(argv, env, note);
  checkEtcdStart(read, env, note);
  const { etcd: settings, own } = read;
  const listener = peerListener(settings, note);
  const options = etcdOptions(settings, listener.isSecure, note);
  const { dir, tls, clientTls } = options;
  // etcd needs no secret, so neither does a server that takes its place.
  const access: Access = tls
    ? { tls }
    : { secret: asUsage(() => secretsFromEnv(env)) ?? [NO_SECRET] };
  noteUnusedTls(settings, options, note);
  if (clientTls?.caFile !== undefined && options.etcd?.ignoresCertificateNames === true) {
    note("takes no user from the name in a certificate, because client-cert-auth is off");
  }
  const level = settings.choice("log-level", [...LOG_LEVELS, "dpanic", "panic", "fatal"]) ?? "info";
  const trace = own.get("trace");
  const server = {
    ...withNumbersBesideEtcd(options, own),
    ...access,
    listen: listener.address,
    clientNames: [...(options.clientNames ?? []), ...clientNames(own)],
    etcd: { ...options.etcd, ...http2In(own) },
    ...(trace && { trace }),
    ...backupOption(own, env),
    ...priorityVariable(own, env),
    ...(await findPlace({ settings, dir, listener, access, note })),
  };
  noteUnusedPeerUrls(settings, server.peers?.[server.id], note);
  const logLevel = settings.isOn("debug") ? "debug" : LOG_LEVELS.find((one) => one === level);
  return { server, machineFile: own.get("machine"), logLevel: logLevel ?? "error" };
}
