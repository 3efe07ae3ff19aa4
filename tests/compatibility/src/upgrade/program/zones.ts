/** A member whose commands depend on its id, so that the members differ. Both releases run it. */

import { machine, open } from "holdfast";

export type ZonesRequest = "all-differ" | "third-differs" | "state" | "conditions" | "adopt";

const options = JSON.parse(String(process.argv[2])) as { id: number; dir: string };
const zones = machine({
  state: () => ({ zone: 0 }),
  commands: { set: (state, third: boolean) => void Object.assign(state, { zone: zoneOf(third) }) },
  queries: { zone: ({ zone }) => zone },
});
const member = await open({ ...options, machine: zones });
const hasty = member.with({ timeoutMs: 3000 });
const CALLS: Readonly<Record<ZonesRequest, () => unknown>> = {
  "all-differ": () => member.do.set(false),
  "third-differs": () => member.do.set(true),
  state: () => hasty.ask.zone(),
  conditions: () => (member.status().conditions ?? []).map(({ code }) => code),
  adopt: () => member.members.adopt(options.id),
};

process.on("message", async (request: ZonesRequest) => {
  try {
    process.send?.({ answer: await CALLS[request]() });
  } catch (error) {
    process.send?.({ answer: `${Object(error).reason}` });
  }
});
process.on("SIGTERM", () => void member.close().then(() => process.exit()));
console.log("open");

function zoneOf(isThirdOnly: boolean): number {
  return isThirdOnly ? 10 + Number(options.id === 3) : options.id;
}
