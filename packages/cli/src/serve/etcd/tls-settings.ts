/** Turns etcd's settings for TLS into the options `clientTls` and `tls`. */

import type { TlsOptions, TlsRules } from "@holdfast/node";
import { protocolFault } from "@holdfast/node";
import type { ServerOptions } from "@holdfast/server";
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
  return { ...filesIn(settings, "client"), ...rulesIn(settings, "client") };
}

/** Throws `UsageError`. */
export function peerTlsIn(settings: EtcdSettings): TlsOptions {
  const { caFile, ...own } = filesIn(settings, "peer");
  if (caFile === undefined) {
    throw settings.error("peer-trusted-ca-file", "is missing: peers always verify each other");
  }
  const [certificate, key] = ["peer-client-cert-file", "peer-client-key-file"] as const;
  const [clientCertificateFile, clientKeyFile] = [settings.path(certificate), settings.path(key)];
  if (clientCertificateFile && !clientKeyFile) throw settings.error(certificate, `needs ${key}`);
  if (clientKeyFile && !clientCertificateFile) throw settings.error(key, `needs ${certificate}`);
  return {
    ...own,
    caFile,
    ...(clientCertificateFile && { clientCertificateFile, clientKeyFile }),
    // etcd's default, so that members can be given a maximum of 1.2 one by one.
    minVersion: "TLSv1.2",
    ...rulesIn(settings, "peer"),
  };
}

/** Whether that side has an https URL, but no certificate. */
export function lacksCertificate(settings: EtcdSettings, side: Side): boolean {
  const urls =
    side === "peer" ? ["listen-peer-urls"] : ["listen-client-urls", "listen-metrics-urls"];
  const hasTls = urls.flatMap((name) => settings.urls(name)).some(({ isSecure }) => isSecure);
  return hasTls && settings.text(side === "peer" ? "peer-cert-file" : "cert-file") === undefined;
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
  const caFile = settings.path(`${prefix}trusted-ca-file`);
  const check = settings.isOn(`${prefix}client-cert-auth`)
    ? `${prefix}client-cert-auth`
    : restrictionsOf(side).find((name) => settings.text(name) !== undefined);
  if (caFile === undefined && check !== undefined) {
    throw settings.error(check, `needs ${prefix}trusted-ca-file`);
  }
  return { certificateFile: needed("cert-file"), keyFile: needed("key-file"), caFile };
}

function restrictionsOf(side: Side): readonly [crl: string, names: string, hosts: string] {
  return [`${side}-crl-file`, `${side}-cert-allowed-cn`, `${side}-cert-allowed-hostname`];
}

function rulesIn(settings: EtcdSettings, side: Side): TlsRules {
  const [crl, names, hosts] = restrictionsOf(side);
  const rules = {
    crlFile: settings.path(crl),
    allowedCommonNames: namesIn(settings, names),
    allowedHosts: namesIn(settings, hosts),
    cipherSuites: namesIn(settings, PROTOCOL.cipherSuites),
    minVersion: versionIn(settings, PROTOCOL.minVersion),
    maxVersion: versionIn(settings, PROTOCOL.maxVersion),
  };
  if (rules.allowedCommonNames && rules.allowedHosts) {
    throw settings.error(names, `can't be combined with ${settings.sourceOf(hosts)}`);
  }
  const fault = protocolFault(rules);
  if (fault !== undefined) throw settings.error(PROTOCOL[fault[0]], fault[1]);
  return Object.fromEntries(Object.entries(rules).filter(([, value]) => value !== undefined));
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
