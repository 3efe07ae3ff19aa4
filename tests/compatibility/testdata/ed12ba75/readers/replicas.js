/** Replicas that find each other by a name, which this process resolves to loopback addresses. */
import dns from "node:dns";
import { open } from "holdfast";
import { fees } from "./fees.js";
import { until } from "./surroundings.js";
const NAME = "replicas.test";
const { lookup } = dns;
/** Resolves when all are ready. Deployments that run together must have the same hosts. */
export async function deploy({ dir, port, hosts, backup, }) {
    const found = hosts.map((host) => ({ address: `127.0.0.${host}`, family: 4 }));
    Reflect.set(dns, "lookup", (host, options, done) => host === NAME ? setImmediate(done, null, found) : lookup(host, options, done));
    const replicas = await Promise.all(found.map(({ address }, at) => open({
        ...(at < 3 && { id: at + 1 }),
        dir: `${dir}/${at + 1}`,
        discover: `${NAME}:${port}`,
        listen: `${address}:${port}`,
        machine: fees(),
        backup,
    })));
    await until(() => replicas.every((one) => one.status().trouble === undefined));
    return replicas;
}
