/** Opens what `write-discovery` has stored, at other addresses, as new pods would. */
import { freeAddresses } from "./free-addresses.js";
import { deploy } from "./replicas.js";
import { pretendDate, print } from "./surroundings.js";
async function read(name, hosts) {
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
for (const name of ["restored", "unstarted"])
    print(name, await read(name, [21, 22, 23]));
