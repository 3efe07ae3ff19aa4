/** The Python clients etcd3 and etcd3gw, while servers fail. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { ALL_CASES, checkFaults } from "./faults.ts";
import type { Scene } from "./scene.ts";
import { Servers } from "./servers.ts";

const PROGRAM = fileURLToPath(new URL("../../../programs/clients.py", import.meta.url));
const LIBRARIES = ["etcd3", "etcd3gw"];

export async function runPython(scene: Scene): Promise<void> {
  const { processes } = scene;
  const servers = await new Servers(scene).found(3);
  const stopFile = join(scene.dir, "stop");
  const ports = servers.urls.map((url) => new URL(url).port);
  // Debian's packages are for its own Python, whichever is on the PATH.
  for (const name of LIBRARIES) {
    processes.start(name, ["/usr/bin/python3", PROGRAM, name, stopFile, ...ports], { env: {} });
  }
  const goOn = async (): Promise<void> => {
    for (const name of LIBRARIES) {
      const count = (): number => processes.get(name).output.split("acknowledged\n").length;
      const wanted = count() + 10;
      await processes.until(`${name} writes`, () => count() >= wanted);
    }
  };
  await scene.check("keys, transactions, leases, members", goOn);
  await scene.check("no write or event is lost with the leader", async () => {
    await servers.withoutLeader(goOn);
    await servers.withoutLeader(goOn);
    writeFileSync(stopFile, "");
    for (const name of LIBRARIES) {
      await processes.until(`${name} is done`, () =>
        /nothing was lost/.test(processes.get(name).output),
      );
    }
  });
  await checkFaults(scene, servers, ALL_CASES, async (change, sound) => {
    await servers.put(sound, `change/${change}`, "");
    for (const name of LIBRARIES) {
      await processes.until(`${name} has ${change}`, () =>
        processes.get(name).output.includes(change),
      );
    }
  });
}
