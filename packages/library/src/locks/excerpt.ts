/**
 * Shortens the messages of errors. A long message often begins with a query or a command and ends
 * with the reason, so it loses its middle.
 */

/** The size that a text may have. No character measures less than its `length`. */
export interface TextLimit {
  readonly max: number;
  sizeOf(text: string): number;
}

const GAP = "…";

/** The text itself if it fits, and otherwise its beginning and its end. */
export function excerpt(text: string, limit: TextLimit): string {
  if (fits(text, limit)) return text;
  const { max, sizeOf } = limit;
  const space = max - sizeOf(GAP);
  const head = firstOf(Array.from(text.slice(0, max)), { max: space / 2, sizeOf }).join("");
  const backward = Array.from(text.slice(-max)).reverse();
  const tail = firstOf(backward, { max: space - sizeOf(head), sizeOf });
  return head + GAP + tail.reverse().join("");
}

/** Excerpts that fit together. Each text gets an equal share, and leaves what it doesn't need. */
export function excerpts(texts: readonly string[], { max, sizeOf }: TextLimit): string[] {
  const results = [...texts];
  const shortestFirst = [...texts.entries()].sort(
    ([, one], [, other]) => one.length - other.length,
  );
  let space = max;
  for (const [nth, [at, text]] of shortestFirst.entries()) {
    const result = excerpt(text, { max: Math.floor(space / (texts.length - nth)), sizeOf });
    results[at] = result;
    space -= sizeOf(result);
  }
  return results;
}

export function fits(text: string, { max, sizeOf }: TextLimit): boolean {
  return text.length <= max && sizeOf(text) <= max;
}

function firstOf(characters: readonly string[], { max, sizeOf }: TextLimit): string[] {
  let size = 0;
  const end = characters.findIndex((character) => {
    size += sizeOf(character);
    return size > max;
  });
  return end < 0 ? [...characters] : characters.slice(0, end);
}
