/** Makes the picture of a run as one HTML file, which loads nothing else. */

import { singleFile } from "@holdfast/playground/single-file";
import type { Story } from "../story/story.ts";
import type { Run } from "../world/run.ts";
import { pictureOf } from "./picture.ts";

const HOME = new URL("../../../", import.meta.url);
const STYLES = [
  "../../packages/server/page/page.css",
  "../playground/page/lanes.css",
  "page/picture.css",
];

/** Returns the text of the file. */
export function pictureFile(run: Run, story: Story): Promise<string> {
  return singleFile({
    html: new URL("page/index.html", HOME),
    styles: STYLES.map((path) => new URL(path, HOME)),
    script: new URL("page.js", import.meta.url),
    data: pictureOf(run, story),
  });
}
