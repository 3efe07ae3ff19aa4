/**
 * Keeps text from users, keys, certificates and peers from forging lines of a log or controlling a
 * terminal. Whatever writes text for people calls this, so messages needn't escape what they quote.
 */

/**
 * Controls, also those of C1; invisible characters, such as those that reverse the direction of
 * text; and the separators of lines and paragraphs.
 */
export const UNPRINTABLE: RegExp = /[\p{C}\p{Zl}\p{Zp}]/gu;

/** Escapes line ends, and whatever else a terminal would obey or not show. Twice is like once. */
export function oneLine(text: string): string {
  return text.replaceAll(UNPRINTABLE, (character) => {
    const code = (character.codePointAt(0) ?? 0).toString(16);
    return code.length <= 2 ? `\\x${code.padStart(2, "0")}` : `\\u{${code}}`;
  });
}

/** The lines of a stack that name places, each after a line break. */
export function framesOf(thrown: unknown): string {
  const { stack, message } = Object(thrown);
  if (typeof stack !== "string") return "";
  // A stack begins with the message, whose lines may look like frames.
  const start = typeof message === "string" ? stack.indexOf(`${message}\n    at `) : -1;
  const isAfterName = start >= 0 && !stack.slice(0, start).includes("\n");
  // If the message was changed, nothing says where it ends, so nothing gets a line of its own.
  if (!isAfterName) return oneLine((stack.match(/(?<=\n +) at .*/g) ?? []).join(""));
  const lines = stack.slice(start + message.length + 1).split("\n");
  const end = lines.findIndex((line) => !line.startsWith("    at "));
  return lines
    .slice(0, end < 0 ? undefined : end)
    .map((line) => `\n${oneLine(line)}`)
    .join("");
}
