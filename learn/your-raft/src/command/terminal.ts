/** Results go to the standard output, and progress goes to the standard error stream. */

const { stderr, stdout } = process;
/** A terminal's line is overwritten, but a log gets a new line each time. */
const PROGRESS_EVERY_MS = stderr.isTTY ? 100 : 5000;
const CLEAR_LINE = stderr.isTTY ? "\r\x1b[K" : "";

let shownAtMs = Number.NEGATIVE_INFINITY;

/** Shows what is going on, unless that has just been done. */
export function progress(text: string): void {
  if (performance.now() - shownAtMs < PROGRESS_EVERY_MS) return;
  shownAtMs = performance.now();
  stderr.write(stderr.isTTY ? CLEAR_LINE + text.slice(0, (stderr.columns || 80) - 1) : `${text}\n`);
}

/** Replaces the progress with text that stays. */
export function say(text: string, stream: NodeJS.WriteStream = stdout): void {
  stderr.write(CLEAR_LINE);
  stream.write(`${text}\n`);
  shownAtMs = Number.NEGATIVE_INFINITY;
}

/** Gives "1 run" or "1,000 runs". */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
}

/** Quotes a path if a shell would misread it. */
export function quoted(word: string): string {
  if (process.platform === "win32") return `"${word}"`;
  return /^[\w./+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
