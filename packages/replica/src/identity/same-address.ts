/** Compares addresses as far as that is possible without asking DNS. */

const LOOPBACK: readonly string[] = ["127.0.0.1", "0:0:0:0:0:0:0:1"];

/**
 * Whether two texts of the form `host:port` name one socket, such as `DB1.:07101` and `db1:7101`.
 * An empty address is unknown, and equals no other.
 */
export function isSameAddress(one: string, other: string): boolean {
  if (one === "" || other === "") return false;
  const [[host, port], [otherHost, otherPort]] = [normalized(one), normalized(other)];
  if (port !== otherPort) return false;
  if (host === "localhost" && LOOPBACK.includes(otherHost)) return true;
  return host === otherHost || (otherHost === "localhost" && LOOPBACK.includes(host));
}

/**
 * Whether both have host names, and neither is the other with a search domain added. Such addresses
 * were meant for different nodes, even if one machine answers at both.
 */
export function areOtherNames(one: string, other: string): boolean {
  const [[host], [otherHost]] = [normalized(one), normalized(other)];
  const isName = (text: string): boolean => text !== "localhost" && !/^[\d.]*$|:/.test(text);
  const isRelated = `${host}.`.startsWith(`${otherHost}.`) || otherHost.startsWith(`${host}.`);
  return isName(host) && isName(otherHost) && !isRelated;
}

function normalized(address: string): readonly [host: string, port: number] {
  const [, host = address, port = 0] = /^\[?(.*?)\.?\]?:(\d+)$/.exec(address.toLowerCase()) ?? [];
  return [host.includes(":") ? fullIpv6(host) : (dottedIpv4(host) ?? host), Number(port)];
}

/** Resolvers also take the forms of `inet_aton`: `127.1`, `0x7f.0.0.01`, `2130706433`. */
function dottedIpv4(host: string): string | undefined {
  if (!/^(0x[\da-f]+|\d+)(\.(0x[\da-f]+|\d+)){0,3}$/.test(host)) return undefined;
  const parts = host.split(".").map((part) => Number(part.replace(/^0(?=[0-7]+$)/, "0o")));
  const last = parts.pop() ?? 0;
  return dotted(parts.reduce((sum, part, at) => sum + part * 256 ** (3 - at), last));
}

/** Eight groups without leading zeros, or the IPv4 address that it maps. */
function fullIpv6(host: string): string {
  const [bare = "", ...zone] = host.split("%");
  const [head = [], tail = []] = bare.split("::").map(groupsIn);
  const zeros = new Array<number>(Math.max(0, 8 - head.length - tail.length)).fill(0);
  const groups = [...head, ...zeros, ...tail];
  const text = [groups.map((group) => group.toString(16)).join(":"), ...zone].join("%");
  const [high = 0, low = 0] = groups.slice(6);
  return text.startsWith("0:0:0:0:0:ffff:") ? dotted(high * 65_536 + low) : text;
}

function groupsIn(text: string): readonly number[] {
  return (text === "" ? [] : text.split(":")).flatMap((group) => {
    if (!group.includes(".")) return [Number.parseInt(group, 16)];
    const [a = 0, b = 0, c = 0, d = 0] = group.split(".").map(Number);
    return [a * 256 + b, c * 256 + d];
  });
}

function dotted(ip: number): string {
  return [24, 16, 8, 0].map((shift) => (ip >>> shift) & 255).join(".");
}
