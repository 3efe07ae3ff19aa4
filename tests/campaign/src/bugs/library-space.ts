/** Planted bugs that let a member exceed its disk or its memory, or stay full after a delete. */

import { posix } from "node:path";
import type { PlantedBug } from "./bug.ts";
import { inLibrary, STUCK } from "./checks.ts";

function bug(
  name: string,
  title: string,
  rule: string,
  [file, find, put]: readonly [file: string, find: string, put: string],
): PlantedBug {
  const changes = [{ file: posix.join("member/space", `${file}.js`), find, put }];
  return { name, title, cites: [rule], changes, ...inLibrary("space", ["space:"]) };
}

export const LIBRARY_SPACE_BUGS: readonly PlantedBug[] = [
  bug("space-quota-ignores-volume", "A small volume doesn't lower the default quota", "space-9", [
    "../basics/budget",
    "within(share, DISK_QUOTA_BYTES_MIN,",
    "within(share, fittingBytes,",
  ]),
  bug("space-disk-unwatched", "Writes go on when other files have taken the volume", "space-10", [
    "../self-checks/headroom",
    "diskBytes < gate.wantedBytes",
    "false",
  ]),
  bug("space-memory-assumed", "Values count as on disk as soon as they may go there", "space-10", [
    "../self-checks/headroom",
    "(liveBytes - onDiskBytes)",
    "(dataBytes - movableBytes)",
  ]),
  bug("space-shortage-unreported", "Only the member that is stuck refuses writes", "space-10", [
    "../peers/reports",
    "{ ...this.#own, claim,",
    "{ ...this.#own, lacksMemory: false, lacksDisk: false, claim,",
  ]),
  bug(
    "stuck-disk-stops-all",
    "One member that can't save its values stops all writes",
    "space-10",
    ["../self-checks/headroom", "&& this.#isDispensable", "&& false"],
  ),
  bug("space-history-kept", "Deleted values keep their space during a shortage", "space-10", [
    "../self-checks/headroom",
    "keepsHistory ||",
    "true ||",
  ]),
  {
    name: "snapshot-reserve-taken",
    title: "The log takes the disk space that the next snapshot needs",
    cites: ["space-8"],
    changes: [{ file: "replica/driver/driver.js", find: "parts.reserve.check();", put: ";" }],
    engine: "store-engine.js",
    expect: STUCK,
    seedsMax: 2000,
    coveredBy: {
      file: "packages/replica/test/disk-space.test.ts",
      name: "space-8 a snapshot begins before the log has taken its space",
    },
  },
];
