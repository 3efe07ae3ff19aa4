/** Turns etcd's settings for TLS into the options `clientTls` and `tls`. */

import { closeSync, constants, openSync } from "node:fs";
import type { TlsOptions, TlsRules } from "@holdfast/node";
import { protocolFault } from "@holdfast/node";
import type { ServerOptions } from "@holdfast/server";
import { readAll, readEach } from "../../program/refusals.ts";
import type { EtcdSettings } from "./etcd-settings.ts";

type ClientTls = NonNullable<ServerOptions["clientTls"]>;
type Side = "client" | "peer";

/** A `?` marks a switch. etcd has `client-cert-allowed-cn` only in its config file. */
export const TLS_HONORED = `
  cert-file key-file trusted-ca-file client-cert-auth? peer-cert-file peer-key-file
  peer-trusted-ca-file peer-client-cert-auth? peer-client-cert-file peer-client-key-file
  client-crl-file client-cert-allowed-cn client-cert-allowed-hostname
  peer-crl-file peer-cert-allowed-cn peer-cert-allowed-hostname
  cipher-suites tls-min-version tls-max-version`;

/** With these, etcd's JSON gateway dials its own gRPC port. Here it needs no connection. */
export const TLS_IGNORED = "client-cert-file client-key-file";

/** The settings for both ports, by their options. */
const PROTOCOL = {
  cipherSuites: "cipher-suites",
  minVersion: "tls-min-version",
  maxVersion: "tls-max-version",
} as const;

/** Throws `UsageError`. */
export function clientTlsIn(settings: EtcdSettings): ClientTls {
  const [files, rules] = readAll(
    () => filesIn(settings, "client"),
    () => rulesIn(settings, "client"),
  );
  return { ...files, ...rules };
}

/** Throws `UsageError`. */
export function peerTlsIn(settings: EtcdSettings): TlsOptions {
  const [files, caFile, outgoing, rules] = readAll(
    () => filesIn(settings, "peer"),
    () => peerCaIn(settings),
    () => outgoingFilesIn(settings),
    () => rulesIn(settings, "peer"),
  );
  // The minimum is etcd's default, so that members can be given a maximum of 1.2 one by one.
  return { ...files, caFile, ...outgoing, minVersion: "TLSv1.2", ...rules };
}

/** Whether that side listens on an https URL. Throws `UsageError`. */
export function hasHttps(settings: EtcdSettings, side: Side): boolean {
  const urls =
    side === "peer" ? ["listen-peer-urls"] : ["listen-client-urls", "listen-metrics-urls"];
  return urls.some((name) => settings.urls(name).some(({ isSecure }) => isSecure));
}

/** Whether that side has an https URL, but no certificate. */
export function lacksCertificate(settings: EtcdSettings, side: Side): boolean {
  const name = side === "peer" ? "peer-cert-file" : "cert-file";
  return hasHttps(settings, side) && settings.text(name) === undefined;
}

/** Throws `UsageError` for the files of that side that can't be read, if it has an https URL. */
export function checkTlsFiles(settings: EtcdSettings, side: Side): void {
  if (!hasHttps(settings, side)) return;
  const names = (TLS_HONORED.match(/\S+-file/g) ?? []).filter(
    (name) => name.startsWith("peer-") === (side === "peer"),
  );
  readEach(names, (name) => {
    const file = settings.path(name);
    try {
      // `access` would ignore the capabilities that let a service read its key.
      if (file !== undefined) closeSync(openSync(file, constants.O_RDONLY | constants.O_NONBLOCK));
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      throw settings.error(name, `can't be read (${code}): correct the path or its permissions`);
    }
  });
}

/** `note` gets a line for the settings of each port that has no TLS. */
export function noteUnusedTls(
  settings: EtcdSettings,
  { clientTls, tls }: Pick<ServerOptions, "clientTls" | "tls">,
  note: (line: string) => void,
): void {
  const common = ["cert-file", "trusted-ca-file", "client-cert-auth"];
  const ofPeers = [...common, "client-cert-file"].map((name) => `peer-${name}`);
  for (const names of [
    clientTls ? [] : [...common, ...restrictionsOf("client")],
    tls ? [] : [...ofPeers, ...restrictionsOf("peer")],
    clientTls || tls ? [] : Object.values(PROTOCOL),
  ]) {
    const given = names.filter((name) =>
      name.endsWith("-auth") ? settings.isOn(name) : settings.text(name) !== undefined,
    );
    if (given.length === 0) continue;
    const sources = given.map((name) => settings.sourceOf(name)).join(", ");
    note(`ignores ${sources} and uses no TLS there, because no URL has https`);
  }
}

/** As in etcd, a CA alone makes certificates necessary. */
function filesIn(settings: EtcdSettings, side: Side): ClientTls {
  const prefix = side === "peer" ? "peer-" : "";
  const needed = (name: string): string => {
    const file = settings.path(prefix + name);
    if (file !== undefined) return file;
    throw settings.error(prefix + name, `is missing, which an https URL for ${side}s needs`);
  };
  const [caFile, certificateFile, keyFile] = readAll(
    () => caIn(settings, side),
    () => needed("cert-file"),
    () => needed("key-file"),
  );
  return { certificateFile, keyFile, caFile };
}

/** Throws if the CA is missing although another setting needs it. */
function caIn(settings: EtcdSettings, side: Side): string | undefined {
  const prefix = side === "peer" ? "peer-" : "";
  const caFile = settings.path(`${prefix}trusted-ca-file`);
  const check = settings.isOn(`${prefix}client-cert-auth`)
    ? `${prefix}client-cert-auth`
    : restrictionsOf(side).find((name) => settings.text(name) !== undefined);
  if (caFile !== undefined || check === undefined) return caFile;
  throw settings.error(check, `needs ${prefix}trusted-ca-file`);
}

function peerCaIn(settings: EtcdSettings): string {
  const caFile = caIn(settings, "peer");
  if (caFile !== undefined) return caFile;
  throw settings.error("peer-trusted-ca-file", "is missing: peers always verify each other");
}

/** The separate certificate with which a member connects to its peers, if it has one. */
function outgoingFilesIn(
  settings: EtcdSettings,
): Pick<TlsOptions, "clientCertificateFile" | "clientKeyFile"> {
  const [certificate, key] = ["peer-client-cert-file", "peer-client-key-file"] as const;
  const [clientCertificateFile, clientKeyFile] = [settings.path(certificate), settings.path(key)];
  if (clientCertificateFile && !clientKeyFile) throw settings.error(certificate, `needs ${key}`);
  if (clientKeyFile && !clientCertificateFile) throw settings.error(key, `needs ${certificate}`);
  return clientCertificateFile ? { clientCertificateFile, clientKeyFile } : {};
}

function restrictionsOf(side: Side): readonly [crl: string, names: string, hosts: string] {
  return [`${side}-crl-file`, `${side}-cert-allowed-cn`, `${side}-cert-allowed-hostname`];
}

function rulesIn(settings: EtcdSettings, side: Side): TlsRules {
  const [crlFile, allowed, protocol] = readAll(
    () => settings.path(restrictionsOf(side)[0]),
    () => allowedIn(settings, side),
    () => protocolIn(settings),
  );
  const rules = { crlFile, ...allowed, ...protocol };
  return Object.fromEntries(Object.entries(rules).filter(([, value]) => value !== undefined));
}

function allowedIn(settings: EtcdSettings, side: Side): TlsRules {
  const [, names, hosts] = restrictionsOf(side);
  const [allowedCommonNames, allowedHosts] = readEach([names, hosts], (one) =>
    namesIn(settings, one),
  );
  if (!(allowedCommonNames && allowedHosts)) return { allowedCommonNames, allowedHosts };
  throw settings.error(names, `can't be combined with ${settings.sourceOf(hosts)}`);
}

function protocolIn(settings: EtcdSettings): TlsRules {
  const checked = (rules: TlsRules): TlsRules => {
    const fault = protocolFault(rules);
    if (fault === undefined) return rules;
    throw settings.error(PROTOCOL[fault[0]], fault[1]);
  };
  const [suites, minVersion, maxVersion] = readAll(
    () => checked({ cipherSuites: namesIn(settings, PROTOCOL.cipherSuites) }),
    () => versionIn(settings, PROTOCOL.minVersion),
    () => versionIn(settings, PROTOCOL.maxVersion),
  );
  return checked({ ...suites, minVersion, maxVersion });
}

/** A template that yields only commas must not lift a restriction. */
function namesIn(settings: EtcdSettings, name: string): readonly string[] | undefined {
  if (settings.text(name) === undefined) return undefined;
  const names = settings.list(name);
  if (names.length > 0) return names;
  throw settings.error(name, "must have at least one name");
}

function versionIn(settings: EtcdSettings, name: string): TlsRules["minVersion"] {
  const text = settings.text(name);
  if (text === undefined) return undefined;
  if (text === "TLS1.2") return "TLSv1.2";
  if (text === "TLS1.3") return "TLSv1.3";
  throw settings.error(name, `must be TLS1.2 or TLS1.3, got ${JSON.stringify(text)}`);
}
