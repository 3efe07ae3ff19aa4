/** Finds where a text stops being JSON. The errors of `JSON.parse` often don't name the place. */

/** A string, a word or number, or any other single character that isn't white space. */
const TOKEN = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"|[^\s{}[\]:,"]+|[^ \t\r\n]/gu;
const QUOTE_LENGTH_MAX = 20;

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** A sentence that names the first mistake in a text that isn't JSON. */
export function jsonMistakeIn(text: string): string {
  const wrong = firstWrongToken(text);
  const lines = text.slice(0, wrong?.index).split("\n");
  const place = `line ${lines.length}, column ${[...(lines.at(-1) ?? "")].length + 1}`;
  if (wrong === undefined) return `The text ends too early, at ${place}.`;
  return `JSON doesn't allow “${wrong[0].slice(0, QUOTE_LENGTH_MAX)}” at ${place}.`;
}

/** Follows the grammar of JSON for as long as the tokens fit. Undefined if all of them do. */
function firstWrongToken(text: string): RegExpExecArray | undefined {
  const tokens = [...text.matchAll(TOKEN)];
  let at = 0;
  const take = (fits: (token: string) => boolean): boolean => {
    if (!fits(tokens[at]?.[0] ?? "")) return false;
    at++;
    return true;
  };
  const takeSign = (sign: string): boolean => take((token) => token === sign);
  const takeList = (takeItem: () => boolean, end: string): boolean => {
    if (takeSign(end)) return true;
    while (takeItem()) if (!takeSign(",")) return takeSign(end);
    return false;
  };
  const takeField = (): boolean =>
    take((token) => token.startsWith('"') && isJson(token)) && takeSign(":") && takeValue();
  const takeValue = (): boolean => {
    if (takeSign("{")) return takeList(takeField, "}");
    return takeSign("[") ? takeList(takeValue, "]") : take(isJson);
  };
  takeValue();
  return tokens[at];
}
