/** Numbers, times and lists as people write them. */

const NUMBERS = ["no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];

/** 3 is "three"; numbers above nine stay digits. */
export function numberWord(count: number): string {
  return NUMBERS[count] ?? String(count);
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

const NUMBERED = /(?<=^|[ (])[Nn]ode(?=s? \d)/g;
const DETERMINED =
  /(?<=\b(?:a|all|another|Holdfast|its|new|other|that|[Tt]his|two) )node(?=s?(?:[ ,']|[.:]?(?!\S)))/g;

/**
 * The messages of members are also their log lines, where a member is a "node". Host names, paths,
 * Node.js and the application's names and errors stay as they are.
 */
export function reworded(message: string): string {
  const [own = "", ...quoted] = message.split(/(?= (?:schedule|[Cc]ommand|upgrade|threw)\b)/);
  const member = (word: string): string => (word === "Node" ? "Member" : "member");
  return [own.replaceAll(NUMBERED, member).replaceAll(DETERMINED, member), ...quoted].join("");
}

/** Makes a sentence of a server's message, which has no final period. */
export function sentence(text: string): string {
  const trimmed = reworded(text).trim();
  return capitalized(/[.!?]$/.test(trimmed) ? trimmed : `${trimmed}.`);
}

/** "knows no leader" of "Node 3 knows no leader.", for places that name the member themselves. */
export function clause(text: string): string {
  return reworded(text)
    .trim()
    .replace(/^Member \d+ /, "")
    .replace(/\.$/, "");
}

const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

/** 4406 is "4,406". */
export function formatCount(count: number): string {
  return WHOLE.format(count);
}

/** "1 entry", "2 entries". */
export function counted(count: number, one: string, many: string): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** "4 s", "3 min", "2 h 5 min", "3 days". */
export function formatDuration(ms: number): string {
  const seconds = Math.floor(Math.max(0, ms) / 1000);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (seconds < 60) return `${seconds} s`;
  if (minutes < 60) return `${minutes} min`;
  if (hours < 48) return `${hours} h ${minutes % 60} min`;
  return `${Math.floor(hours / 24)} days`;
}

/** "3.5 ms", "420 ms", "1.2 s". */
export function formatMs(ms: number): string {
  if (ms >= 1000) return `${(ms / 1000).toFixed(1)} s`;
  return `${ms.toFixed(ms < 100 ? 1 : 0)} ms`;
}

/** Local time of day. */
export function formatClock(unixMs: number): string {
  return new Date(unixMs).toLocaleTimeString("en-GB");
}

const DAY = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });
const TIME = new Intl.DateTimeFormat("en-GB", { timeStyle: "long" });

/** Local date and time: "28 Dec, 03:00:00 CET". */
export function formatDate(unixMs: number): string {
  const date = new Date(unixMs);
  return Number.isNaN(date.getTime())
    ? String(unixMs)
    : `${DAY.format(date)}, ${TIME.format(date)}`;
}

/** "1", "1 and 2", "1, 2 and 3"; or with "or". */
export function listed(ids: readonly (number | string)[], word: "and" | "or" = "and"): string {
  const last = ids.at(-1) ?? "";
  return ids.length < 2 ? String(last) : `${ids.slice(0, -1).join(", ")} ${word} ${last}`;
}

/** "member 2", "members 2 and 3". */
export function members(ids: readonly number[]): string {
  return `${ids.length === 1 ? "member" : "members"} ${listed(ids)}`;
}
