/** Opens what `write-discovery` has stored, at other addresses, as new pods would. */

import { freeAddresses } from "./free-addresses.ts";
import { deploy } from "./replicas.ts";
import { pretendDate, print } from "./surroundings.ts";

async function read(name: string, hosts: readonly number[]): Promise<unknown> {
  const port = Number((await freeAddresses(1))[1]?.split(":")[1]);
  const replicas = await deploy({ dir: `discovery/${name}`, port, hosts });
  await replicas[0].do.charge(1000);
  const contents = replicas.map(async (replica) => ({
    id: replica.status().id,
    clusterId: replica.status().clusterId,
    fees: await replica.ask.fees(),
    key: (await replica.kv.get("written"))?.value,
  }));
  const all = await Promise.all(contents);
  await Promise.all(replicas.map((replica) => replica.close({ graceMs: 0 })));
  return all;
}

pretendDate("2026-01-01T00:10Z");
print("founded", await read("founded", [21, 22, 23, 24]));
for (const name of ["restored", "unstarted"]) print(name, await read(name, [21, 22, 23]));
