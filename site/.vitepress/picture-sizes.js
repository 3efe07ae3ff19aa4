/**
 * Gives pictures their size. Without it, the text moves down when a picture arrives, and a link to
 * a section lands far above that section.
 */

import { readFileSync } from "node:fs";

/** Where a PNG file has its width and its height. */
const PNG_WIDTH_AT = 16;
const PNG_HEIGHT_AT = 20;

/** The size of a PNG or SVG file in pixels. Throws if an SVG file doesn't state it. */
export function sizeOf(file) {
  const bytes = readFileSync(file);
  if (file.endsWith(".png")) {
    return { width: bytes.readUInt32BE(PNG_WIDTH_AT), height: bytes.readUInt32BE(PNG_HEIGHT_AT) };
  }
  const [, width, height] = /<svg [^>]*\bwidth="(\d+)" height="(\d+)"/.exec(bytes) ?? [];
  if (width === undefined) throw new Error(`Give the svg element of ${file} a width and a height`);
  return { width, height };
}

/** Adds the size to each picture in the HTML whose address is a path below `folder`. */
export function withSizes(html, folder) {
  return html.replaceAll(/<img [^>]*?src="(\/[^"]+)"/g, (start, path) => {
    const { width, height } = sizeOf(folder + path);
    return `${start} width="${width}" height="${height}"`;
  });
}
