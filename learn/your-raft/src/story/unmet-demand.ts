/** Clues for a scenario that stalls: what the servers do while it waits for their progress. */

import { SCENARIOS } from "../world/plan.ts";
import type { Demand, EventOf, Run, RunEvent } from "../world/run.ts";
import { deadlockClues, fieldsAtEnd, isBlocked, waitText } from "./end-state.ts";
import { methodOf, serversText, withLines } from "./phrases.ts";
import { rpcOf } from "./rpc.ts";
import { type Clues, type Scene, scenesWith } from "./scenes.ts";
import { silencesOf } from "./silences.ts";

/** A healthy leader also has a few of its requests rejected. */
const REJECTIONS_MIN = 8;

/** A sentence, and the event that shows an example of it. */
interface Finding {
  readonly text: string;
  readonly event?: RunEvent | undefined;
}

/** The findings and the scenes are in the order of their importance. */
export function demandClues(run: Run, demand: Demand, scenes: readonly Scene[]): Clues {
  const events = run.events.filter(
    ({ at, on }) => at >= demand.since && demand.servers.includes(on),
  );
  const changing = scenesWith(scenes, events).filter(({ changes }) => changes.length > 0);
  const effective = changing.flatMap((scene) => scene.events);
  const found = [
    ...stuckGoroutines(run, demand, scenes),
    ...longestSilence(run, demand),
    ...rejections(events, effective),
    ...elections(events),
    ...lastCommand(events, demand),
  ];
  const lastReply = effective.findLast(({ kind }) => kind === "return");
  const examples = [...found.flatMap(({ event }) => event ?? []), lastReply];
  const suspect = examples[0]?.on ?? demand.servers[0] ?? 0;
  return {
    findings: [
      settingText(run, demand),
      ...found.map(({ text }) => text),
      ...fieldsAtEnd(suspect, scenes),
    ],
    essential: [],
    helpful: examples.flatMap((event) => scenesWith(scenes, [event])),
  };
}

function settingText({ plan, sample }: Run, { since, servers }: Demand): string {
  const away = [...new Array(plan.size).keys()].filter((id) => !servers.includes(id));
  const isUnreliable = plan.scenario === "slow-replies" || plan.scenario === "long-logs";
  return [
    sample && `This scenario stalls with ${sample.stalls} of ${sample.seeds} seeds.`,
    plan.scenario && `It resembles the course's ${SCENARIOS[plan.scenario].test}.`,
    `The wait begins at ${Math.round(since)} ms, with ${serversText(away)} cut off.`,
    away.length > 0 && "A call to a server that is cut off takes up to 7 s.",
    isUnreliable && "A tenth of the messages is lost, and a reply can take 2.2 s.",
  ]
    .filter(Boolean)
    .join(" ");
}

function stuckGoroutines(
  { waiting }: Run,
  { servers }: Demand,
  scenes: readonly Scene[],
): Finding[] {
  const texts = servers.flatMap((id) => {
    const goroutines = waiting[id] ?? [];
    if (goroutines.some(isBlocked)) return deadlockClues(id, goroutines, scenes).findings;
    return goroutines
      .filter(({ waitsFor }) => waitsFor === "loop" || waitsFor === "send")
      .map((one) => waitText(id, one));
  });
  return [...new Set(texts)].slice(0, 2).map((text) => ({ text }));
}

function longestSilence(run: Run, demand: Demand): Finding[] {
  const silences = silencesOf(run, demand);
  if (silences[0] === undefined) return [];
  const { state, peer, ms, send, waitedMs } = silences[0];
  const call = withLines(`its ${methodOf(send.call)} to S${send.call.to}`, send.line);
  const role = `${state.isLeader ? "the leader of" : "a candidate in"} term ${state.term}`;
  const count = new Set(silences.map((silence) => silence.send)).size;
  const often = count > 1 ? ` The servers wait like this for ${count} calls.` : "";
  const text = `S${send.on} waits ${Math.round(waitedMs)} ms for ${call}. Meanwhile, as ${role}, it sends S${peer} nothing for ${Math.round(ms)} ms.`;
  return [{ text: text + often, event: send }];
}

/** Looks for a follower that keeps rejecting entries, and says how far its leader backs up. */
function rejections(events: readonly RunEvent[], effective: readonly RunEvent[]): Finding[] {
  const links = new Map<string, { event: EventOf<"return">; index: number }[]>();
  for (const event of events.filter((one): one is EventOf<"return"> => one.kind === "return")) {
    const rpc = rpcOf(event.call);
    if (rpc?.kind !== "append" || rpc.isAccepted || rpc.replyTerm > rpc.term) continue;
    const link = `${rpc.term}/${event.call.to}`;
    if (!links.has(link)) links.set(link, []);
    links.get(link)?.push({ event, index: rpc.index });
  }
  const [rejected = []] = [...links.values()].sort((a, b) => b.length - a.length);
  const call = rejected[0]?.event.call;
  if (call === undefined || rejected.length < REJECTIONS_MIN) return [];
  const indexes = new Set(rejected.map(({ index }) => index));
  const [high, low] = [Math.max(...indexes), Math.min(...indexes)];
  // Some replies are lost, so a leader that tries every index may seem to skip a few.
  const pace =
    high - low < 1.5 * indexes.size ? "about one entry at a time" : `in ${indexes.size - 1} steps`;
  const trend =
    high === low ? `keeps trying index ${high}` : `backs up from index ${high} to ${low}, ${pace}`;
  const text = `S${call.to} rejects ${rejected.length} ${methodOf(call)} of S${call.from}, which ${trend}.`;
  const examples = new Set<RunEvent>(rejected.map(({ event }) => event));
  return [
    { text, event: effective.findLast((event) => examples.has(event)) ?? rejected[0]?.event },
  ];
}

function elections(events: readonly RunEvent[]): Finding[] {
  const states = events.filter((event) => event.kind === "state");
  const terms = new Set(states.map(({ term }) => term)).size;
  const wins = states.filter(({ isLeader }) => isLeader).length;
  if (!events.some(({ kind }) => kind === "send"))
    return [{ text: "No connected server sends anything." }];
  if (terms < 3) return [];
  return [
    {
      text: `Elections repeat: the servers go through ${terms} terms, with a leader in ${wins || "none"} of them.`,
    },
  ];
}

function lastCommand(events: readonly RunEvent[], { servers }: Demand): Finding[] {
  const start = events.findLast((event) => event.kind === "started");
  if (start === undefined) return [];
  const { on, command } = start;
  const applied = events.filter((event) => event.kind === "apply" && event.command === command);
  const lacking = servers.filter((id) => !applied.some((event) => event.on === id));
  const calls = events.flatMap((event) =>
    event.kind === "return" && event.on === on && event.call.sentAt >= start.at ? event.call : [],
  );
  const peers = servers.filter((id) => calls.some(({ to }) => to === id));
  const replies = `${calls.length} ${calls.length === 1 ? "reply" : "replies"}`;
  const heard = calls.length === 0 ? "no reply" : `${replies} from ${serversText(peers)}`;
  return [
    {
      text: `After Start(${command}), S${on} gets ${heard}, and ${command} stays unapplied on ${serversText(lacking)}.`,
    },
  ];
}
