/** A member and a client learn from `events()` which of their many schedules have failed. */

import { setTimeout as sleep } from "node:timers/promises";
import { connect, open } from "holdfast";

const COUNT = 40;
const log = { debug() {}, info() {}, warn() {}, error() {} };
const member = await open({ dir: "shops", log });
const client = await connect({ members: [member.status().address], log });
const fail = () => Promise.reject(new Error("No mail server"));

for (const [who, cluster] of Object.entries({ client, member })) {
  const events = cluster.events();
  const own = async () => (await cluster.schedules.list()).filter(({ name }) => name.startsWith(who));
  const far = new Date("2999-01-01");
  for (let nth = 0; nth < COUNT; nth++)
    cluster.schedule(`${who} ${nth}`, { nextRun: () => far }, fail, { attempts: 1 });
  while ((await own()).length < COUNT) await sleep(50);
  await Promise.all((await own()).map(({ name }) => cluster.schedules.run(name)));
  while ((await own()).some(({ failedRuns }) => failedRuns === 0)) await sleep(50);
  await cluster.close();

  const names: unknown[] = [];
  for await (const { text } of events)
    if (text.includes("No mail server")) names.push(/"(.*?)"/.exec(text)?.[1]);
  console.log(`${who}: ${names.length} events name ${new Set(names).size} schedules`);
}
