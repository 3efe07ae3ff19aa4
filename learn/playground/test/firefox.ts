/**
 * Plays each lesson in Firefox, with its rule off and on, and compares the hashes with Node's.
 * Usage: node learn/playground/dist/test/firefox.js [PROGRAM], by default firefox-esr.
 */

import process from "node:process";
import { withFirefox } from "./marionette.ts";
import { linkOf, linkTo, openPage, textOf, tour } from "./visitor.ts";

await withFirefox(process.argv[2] ?? "firefox-esr", async (tab, version) => {
  await openPage(tab);
  console.log(`Firefox ${version}, Node ${process.version}`);
  for await (const { lesson, run } of tour(tab)) {
    const link = await linkOf(tab);
    const isSame = link === linkTo(run);
    const verdict = isSame ? "as in Node" : `DIFFERS from ${run.history.hash}`;
    const title = `lesson ${lesson}, rule ${run.off > 0 ? "off" : "on "}`;
    console.log(`${title}  ${link.slice(-16)} ${verdict}  ${await textOf(tab, "#headline")}`);
    if (!isSame) process.exitCode = 1;
  }
});
