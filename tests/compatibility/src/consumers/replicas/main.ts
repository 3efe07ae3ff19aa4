/** The first process in the namespaces. When it exits or throws, the kernel ends all others. */

import { printLine } from "@holdfast/cli";
import { Scene } from "../scene.ts";
import { runCompose } from "./compose.ts";
import type { Play } from "./isolated.ts";
import { runStatefulSet } from "./stateful-set.ts";

const [dir = "", json = ""] = process.argv.slice(2);
const play: Play = JSON.parse(json);
const scene = new Scene(dir, printLine);
if (play.kind === "kubernetes") await runStatefulSet(scene, play.bin, play.kubectl);
else await runCompose(scene, play.compose, play.family);
process.exit(0);
