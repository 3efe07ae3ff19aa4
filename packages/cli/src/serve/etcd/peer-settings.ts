/** What etcd's settings say about the peer port and the first members. */

import { createHash } from "node:crypto";
import { isIP } from "node:net";
import { addressOfUrl, isHidden, parseAddress, shown, trimmed } from "@holdfast/node";
import { MARK_LIMIT } from "@holdfast/replica";
import { readAll, readEach } from "../../program/refusals.ts";
import { nameIn } from "./etcd-options.ts";
import { type EtcdSettings, type Url, urlText } from "./etcd-settings.ts";

export interface InitialCluster {
  /** This member's number, if it is a founder. */
  readonly id: number;
  /** Addresses by number. */
  readonly peers: Readonly<Record<number, string>>;
  /** The same on members with the same token and the same names. */
  readonly foundingMark: number;
}

const PEER_URL: Url = { isSecure: false, address: "localhost:2380" };

/** A member has one port for peers. `note` gets a line if there are more URLs. */
export function peerListener(settings: EtcdSettings, note: (line: string) => void): Url {
  const [urls, advertised] = readAll(
    () => settings.urls("listen-peer-urls"),
    () => advertisedUrl(settings),
  );
  const url =
    urls.find(({ address }) => address === advertised?.address) ??
    urls.find(({ address }) => !/^(localhost|127\.[\d.]+|\[::1\]):/.test(address)) ??
    urls[0] ??
    PEER_URL;
  if (urls.length > 1) note(`listens for peers only on ${urlText(url)}, not on the other URLs`);
  // The name may also mean ::1, which peers that were given 127.0.0.1 wouldn't reach.
  return { ...url, address: url.address.replace(/^localhost:/, "127.0.0.1:") };
}

/** Where the settings say that peers reach this member. */
export function advertisedIn(settings: EtcdSettings, listener: Url): string {
  const url = advertisedUrl(settings);
  if (url !== undefined) return url.address;
  const isOpen = settings.text("listen-peer-urls") === undefined || isHidden(listener.address);
  return isOpen ? `localhost:${parseAddress(listener.address).port}` : listener.address;
}

/** A member has one address, and this one's is `own`. */
export function noteUnusedPeerUrls(
  settings: EtcdSettings,
  own: string | undefined,
  note: (line: string) => void,
): void {
  const advertised = "initial-advertise-peer-urls";
  if (settings.list(advertised).length > 1) {
    note(`advertises only ${own} to its peers, not the others in ${settings.sourceOf(advertised)}`);
  }
  const names = settings.list("initial-cluster").map((item) => memberIn(item)?.[0]);
  const repeated = new Set(names.filter((name, at) => name && names.indexOf(name) < at));
  if (repeated.size === 0) return;
  const source = settings.sourceOf("initial-cluster");
  note(`uses only the first URL of ${[...repeated].join(", ")} in ${source}`);
}

/** Numbers follow the order of the names, so that of the list doesn't matter. */
export function initialCluster(settings: EtcdSettings, listener: Url): InitialCluster {
  const name = nameIn(settings);
  const advertised = advertisedIn(settings, listener);
  const members = listedMembers(settings);
  readEach([...members.values()], (url) => {
    if (url.isSecure === listener.isSecure) return;
    throw settings.error(
      "initial-cluster",
      `has ${urlText(url)}, but this member listens on ${urlText(listener)}: use TLS for all peers or none`,
    );
  });
  const own = members.get(name)?.address ?? advertised;
  const given = settings.urls("initial-advertise-peer-urls");
  if (given.length > 0 && !given.some(({ address }) => mayBeSame(address, own))) {
    const source = settings.sourceOf("initial-advertise-peer-urls");
    throw settings.error(
      "initial-cluster",
      `has ${name} at ${own}, but ${source} is ${advertised}`,
    );
  }
  const names = members.size === 0 ? [name] : [...members.keys()].sort();
  const token = settings.text("initial-cluster-token") ?? "etcd-cluster";
  const hash = createHash("sha256")
    .update(JSON.stringify([token, ...names]))
    .digest();
  return {
    id: names.indexOf(name) + 1,
    peers: Object.fromEntries(names.map((one, at) => [at + 1, members.get(one)?.address ?? own])),
    foundingMark: hash.readUInt32BE() % MARK_LIMIT,
  };
}

/** Reads `initial-cluster`, with the checks that need no other URL. It may be empty. */
export function listedMembers(settings: EtcdSettings): ReadonlyMap<string, Url> {
  const [name, members] = readAll(
    () => nameIn(settings),
    () => membersIn(settings),
  );
  if (members.size === 0 || members.has(name)) return members;
  throw settings.error("initial-cluster", `lacks this member, whose name is ${shown(name)}`);
}

/** False if the two certainly differ. Host names aren't resolved: they may not exist yet. */
export function mayBeSame(one: string, other: string): boolean {
  const [a, b] = [parseAddress(one), parseAddress(other)];
  const isOpen = isHidden(one) || isHidden(other) || isIP(a.host) === 0 || isIP(b.host) === 0;
  return a.port === b.port && (isOpen || a.host === b.host);
}

/** Of several, the one that the other members take from `initial-cluster`. */
function advertisedUrl(settings: EtcdSettings): Url | undefined {
  const urls = settings.urls("initial-advertise-peer-urls");
  const members = settings.list("initial-cluster").map(memberIn);
  const [, listed = ""] = members.find((one) => one?.[0] === nameIn(settings)) ?? [];
  return urls.find(({ address }) => address === addressOfUrl(listed)) ?? urls[0];
}

/** The name and the URL in an item of `initial-cluster`. */
function memberIn(item: string): readonly string[] | undefined {
  return /^([^=]*)=(.*)$/.exec(item)?.slice(1).map(trimmed);
}

/** Of several URLs for a name, the first counts. */
function membersIn(settings: EtcdSettings): ReadonlyMap<string, Url> {
  const wrong = (problem: string): Error => settings.error("initial-cluster", problem);
  const members = new Map<string, Url>();
  readEach(settings.list("initial-cluster"), (item) => {
    const [name, text] = memberIn(item) ?? [];
    if (name === undefined || text === undefined) {
      throw wrong(`must be like a=http://host:2380,b=..., got ${shown(item)}`);
    }
    const url = settings.urlIn("initial-cluster", text);
    if (members.has(name) && name !== "") return;
    const isTaken = [...members.values()].some(({ address }) => address === url.address);
    if (isTaken) throw wrong(`has ${url.address} twice`);
    // `etcdctl member add` prints no name for a member that was added earlier and hasn't started.
    members.set(name || url.address, url);
  });
  return members;
}
