/**
 * The types and the README programs of release fc882c7. It had no API reports, and most of its
 * samples were parts of programs, so they get what they lack around them. Long runs are shortened.
 */

import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { write } from "../pin/compressed-folder.ts";

/** The commit, as its fixtures are named. */
export const FIRST_RELEASE = "fc882c7f";

const PACKAGES = ["node", "raft", "replica", "sim", "linearizability", "cli", "campaign"];

const FREE_ADDRESSES = `import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
const peers: Record<number, string> = {};
const servers = [1, 2, 3].map(() => createServer().listen(0, "127.0.0.1"));
await Promise.all(servers.map((server) => once(server, "listening")));
for (const [at, server] of servers.entries()) {
  peers[at + 1] = "127.0.0.1:" + (server.address() as AddressInfo).port;
  await once(server.close(), "close");
}
`;

/** By name: the README, and how to make a program of its samples. */
const PROGRAMS: Readonly<Record<string, readonly [string, (samples: string[]) => string]>> = {
  holdfast: [
    ".",
    ([sample = ""]) =>
      FREE_ADDRESSES +
      sample
        .replace(/"127.0.0.1:710(\d)"/g, 'peers[$1] ?? ""')
        .replace(
          "await using",
          `const others = await Promise.all([2, 3].map((id) =>
  openNode({ id, dir: "data/" + id, listen: peers[id] ?? "", peers, machine: counter })));
$&`,
        )
        .replace("propose(5)", "propose(5, { timeoutMs: 60_000 })") +
      "console.log(result, await node.read((total) => total));\n" +
      "for (const other of others) await other.close();\n",
  ],
  linearizability: ["packages/linearizability", ([sample = ""]) => sample.replace(/^if .*\n/m, "")],
  raft: [
    "packages/raft",
    ([sample]) => `const now = 0;\n${sample}console.log(raft.deadline, effects.send);\n`,
  ],
  replica: [
    "packages/replica",
    ([sample]) => `import { makeConfig } from "@holdfast/raft";
import { openReplica } from "@holdfast/replica";
import { openDirectoryDisk, openTcpNetwork, systemClock } from "holdfast";
const timing = { electionTimeoutMs: 200, electionTimeoutMaxMs: 400, heartbeatMs: 20 };
const config = makeConfig({ id: 1, members: { voters: [1] }, ...timing });
const [clusterId, random, clock, command] = [7, 42, systemClock(), Uint8Array.of(1)];
const disk = await openDirectoryDisk("replica");
const network = await openTcpNetwork({ id: 1, clusterId, listen: "127.0.0.1:0", peers: {} });
const machine = { apply: () => {}, snapshot: () => [], restore: () => {} };
${sample}console.log(replica.status().state, replica.status().snapshotIndex > 0);
await disk.close();
`,
  ],
  simulate: [
    "packages/sim",
    ([sample = "", counter]) =>
      sample
        .replace(
          /import \{ test \}.*/,
          "const test = (name: string, run: () => Promise<void>) =>\n  run().then(() => console.log(name));",
        )
        .replace("[1, 2, 3]", "[1]")
        .replace(/import \{ counter \}.*/, `import { defineMachine } from "holdfast";\n${counter}`),
  ],
  explore: [
    "packages/sim",
    (samples) =>
      `${samples.at(-1)?.replace("voters: 3", "voters: 2")}console.log(isExhausted, finding);\n`,
  ],
};

/** Writes `types.txt` and the folder `readme`. */
export function pinFirstPrograms(checkout: string, to: string): void {
  const types = PACKAGES.flatMap((name) => {
    const entry = name === "node" ? "holdfast" : `@holdfast/${name}`;
    const names = typesIn(join(checkout, "packages", name, "src/index.ts"));
    return names.sort().map((type) => `${entry} exports ${type}\n`);
  });
  write(join(to, "types.txt"), types.join(""));
  for (const [name, [folder, complete]] of Object.entries(PROGRAMS)) {
    const page = join(folder, "README.md");
    const blocks = readFileSync(join(checkout, page), "utf8").matchAll(/^```ts\n(.*?)^```$/gms);
    const program = complete(Array.from(blocks, ([, code = ""]) => code));
    write(join(to, "readme", `${name}.ts`), `/** From ${page}. */\n\n${program}`);
  }
}

function typesIn(file: string): string[] {
  const text = readFileSync(file, "utf8").replace(/\/\*.*?\*\//gs, "");
  const declared = text.matchAll(/^export (?:type|interface) (\w+)/gm);
  const lists = text.matchAll(/^export (type )?\{(.*?)\}/gms);
  const stars = text.matchAll(/^export (?:type )?\* from "(.*)"/gm);
  return [
    ...Array.from(declared, ([, name = ""]) => name),
    ...[...lists].flatMap(
      ([, isType, list = ""]) => list.match(isType ? /\w+/g : /(?<=type )\w+/g) ?? [],
    ),
    ...[...stars].flatMap(([, path = ""]) => typesIn(join(dirname(file), path))),
  ];
}
