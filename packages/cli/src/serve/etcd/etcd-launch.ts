/** `holdfast serve` in etcd's place. */

import { type Access, NO_SECRET, secretsFromEnv } from "@holdfast/node";
import { asUsage, type CliError } from "../../program/cli-error.ts";
import { attempt, readAll, refusalOf } from "../../program/refusals.ts";
import { backupOption } from "../backup-flags.ts";
import { loadMachine } from "../machine-file.ts";
import { withNumbersBesideEtcd } from "../number-flags.ts";
import { priorityVariable } from "../priority-variable.ts";
import { clientNames, http2In, type Launch, LOG_LEVELS } from "../serve-options.ts";
import { checkEtcdStart } from "../unused-settings.ts";
import { type EtcdOptions, etcdOptions } from "./etcd-options.ts";
import type { EtcdSettings, Url } from "./etcd-settings.ts";
import { checkPlaceSettings, findPlace } from "./find-place.ts";
import { noteUnusedPeerUrls, peerListener } from "./peer-settings.ts";
import { type Env, type ReadSettings, readSettings } from "./read-settings.ts";
import { checkTlsFiles, noteUnusedTls, peerTlsIn } from "./tls-settings.ts";

type Note = (line: string) => void;

/** What the settings say before any peer is asked. */
interface Checked {
  readonly options: EtcdOptions;
  readonly listener: Url;
  readonly access: Access;
  readonly logLevel: Launch["logLevel"];
}

/**
 * `note` gets lines for the log. Rejects with `CliError`, or like `openServer`. All mistakes in the
 * settings are in one error, which comes before a peer is asked or the directory is changed.
 */
export async function etcdLaunch(argv: readonly string[], env: Env, note: Note): Promise<Launch> {
  const read = await readSettings(argv, env, note);
  const { etcd: settings, own } = read;
  const refused = [...read.refused];
  const checked = attempt(() => checkAll(read, env, note), refused);
  // The server would name only the first file that it can't read.
  for (const side of ["client", "peer"] as const) {
    attempt(() => checkTlsFiles(settings, side), refused);
  }
  const machineFile = own.get("machine");
  if (machineFile !== undefined) {
    await loadMachine(machineFile).catch((error: CliError) => refused.push(error));
  }
  if (checked === undefined || refused.length > 0) throw refusalOf(refused);
  const { options, listener, access, logLevel } = checked;
  noteUnusedTls(settings, { ...options, ...access }, note);
  if (options.clientTls?.caFile !== undefined && options.etcd?.ignoresCertificateNames === true) {
    note("takes no user from the name in a certificate, because client-cert-auth is off");
  }
  const place = await findPlace({ settings, dir: options.dir, listener, access, note });
  const server = { ...options, ...access, listen: listener.address, ...place };
  noteUnusedPeerUrls(settings, server.peers?.[server.id], note);
  return { server, machineFile, logLevel };
}

function checkAll(read: ReadSettings, env: Env, note: Note): Checked {
  const { etcd: settings, own } = read;
  const [, listener, ofEtcd, access, logLevel, names, http2, backup, priority] = readAll(
    () => checkEtcdStart(read, env, note),
    () => peerListener(settings, note),
    () => etcdOptions(settings, note),
    () => accessIn(settings, env),
    () => logLevelIn(settings),
    () => clientNames(own),
    () => http2In(own),
    () => backupOption(own, env),
    () => priorityVariable(own, env),
    () => withNumbersBesideEtcd({}, own),
    () => checkPlaceSettings(settings),
  );
  const trace = own.get("trace");
  const options = {
    ...withNumbersBesideEtcd(ofEtcd, own),
    clientNames: [...(ofEtcd.clientNames ?? []), ...names],
    etcd: { ...ofEtcd.etcd, ...http2 },
    ...(trace && { trace }),
    ...backup,
    ...priority,
  };
  return { options, listener, access, logLevel };
}

function accessIn(settings: EtcdSettings, env: Env): Access {
  if (peerListener(settings, () => {}).isSecure) return { tls: peerTlsIn(settings) };
  // etcd needs no secret, so neither does a server that takes its place.
  return { secret: asUsage(() => secretsFromEnv(env)) ?? [NO_SECRET] };
}

function logLevelIn(settings: EtcdSettings): Launch["logLevel"] {
  const level = settings.choice("log-level", [...LOG_LEVELS, "dpanic", "panic", "fatal"]) ?? "info";
  if (settings.isOn("debug")) return "debug";
  return LOG_LEVELS.find((one) => one === level) ?? "error";
}
