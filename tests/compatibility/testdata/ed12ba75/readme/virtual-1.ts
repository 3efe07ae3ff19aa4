/** From packages/virtual/README.md. */

import { hostPump, Random, Scheduler, SimDisk, VirtualClock } from "@holdfast/virtual";

const scheduler = new Scheduler({ eventsMax: 1_000_000 });
const clock = new VirtualClock(scheduler);
const random = new Random(42);
const disk = new SimDisk({ random: () => random.fraction(), clock });
disk.faults.syncMs = 10;

await scheduler.run(async () => {
  const file = await disk.create("log");
  file.write(0, new Uint8Array(100));
  await Promise.all([file.sync(), disk.syncDirectory()]);
  file.write(100, new Uint8Array(50)); // not synced

  const restarted = disk.crash({ keep: "none" });
  console.log(clock.now(), restarted.bytesOf("log").length); // 10 100
}, hostPump);
