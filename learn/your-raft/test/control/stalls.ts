/** Four mistakes that break no rule of safety, and that a calm network with all servers hides. */

import type { Input, Output, Subject } from "../../src/subject.ts";
import { control } from "./control.ts";

type Step = (input: Input) => Output[];
type Call = Output & { kind: "call" };

/** Each mistake has words that its story must contain. */
export const STALLS: Record<string, { readonly subject: Subject; readonly words: RegExp }> = {
  "a commit needs all servers": {
    subject: wrapped(awaitAllPeers),
    words: /with S\d cut off.* gets \d+ replies from S\d, and \w+ stays unapplied on S\d and S\d/,
  },
  "votes are asked one after another": {
    subject: wrapped(askInTurn),
    words:
      /waits \d+ ms for its RequestVote to S\d \(raft.go:7\).* as a candidate.*Elections repeat/,
  },
  "no heartbeat until the last call has returned": {
    subject: wrapped(skipBusyPeers),
    words: /waits \d+ ms for its AppendEntries to (S\d) \(raft.go:7\).* leader .* sends \1 nothing/,
  },
  "a leader backs up one entry at a time": {
    subject: backingUpSlowly(),
    words:
      /rejects \d+ AppendEntries of S\d, which backs up from index \d+ to \d+, about one entry/,
  },
};

/** Puts a filter between each life of the control and the world. All calls get the same line. */
function wrapped(createFilter: () => (input: Input, step: Step) => Output[]): Subject {
  const subject = control();
  const withLine = (output: Output): Output =>
    output.kind === "call" ? { line: "raft.go:7", ...output } : output;
  return {
    ...subject,
    spawn: (id) => {
      const [server, filter] = [subject.spawn(id), createFilter()];
      const { step } = server;
      server.step = (nowMs, input) => filter(input, (next) => step(nowMs, next)).map(withLine);
      return server;
    },
  };
}

function isCall(output: Output, method: string): output is Call {
  return output.kind === "call" && output.method === `Raft.${method}`;
}

function awaitAllPeers(): (input: Input, step: Step) => Output[] {
  const peers = new Map<number, number>();
  const held = new Map<number | undefined, Input>();
  let size = 0;
  return (input, step) => {
    if (input.kind === "make") size = input.size;
    const isHeld = input.kind === "return" && input.body?.["Success"] === true;
    if (isHeld) held.set(peers.get(input.id), input);
    const outputs = isHeld ? [] : step(input);
    if (held.size === size - 1) {
      outputs.push(...[...held.values()].flatMap(step));
      held.clear();
    }
    for (const { id, to } of outputs.filter((output) => output.kind === "call")) peers.set(id, to);
    return outputs;
  };
}

function askInTurn(): (input: Input, step: Step) => Output[] {
  let queue: Call[] = [];
  let open: Call | undefined;
  let term: unknown;
  return (input, step) => {
    const outputs = step(input);
    const votes = outputs.filter((output) => isCall(output, "RequestVote"));
    const others = outputs.filter((output) => !isCall(output, "RequestVote"));
    if (votes[0] !== undefined && votes[0].body["Term"] !== term)
      [queue, term] = [votes, votes[0].body["Term"]];
    else if (input.kind !== "return" || input.id !== open?.id) return others;
    open = queue.shift();
    return open === undefined ? others : [...others, open];
  };
}

function skipBusyPeers(): (input: Input, step: Step) => Output[] {
  const open = new Map<number, number>();
  return (input, step) => {
    if (input.kind === "return") open.delete(input.id);
    return step(input).filter((output) => {
      if (!isCall(output, "AppendEntries")) return true;
      if ([...open.values()].includes(output.to)) return false;
      open.set(output.id, output.to);
      return true;
    });
  };
}

/** Replaces the follower's hint in a rejection by the index before the one that was tried. */
function backingUpSlowly(): Subject {
  const tried = new Map<string, number>();
  return control({
    receive: (message) => {
      const { from, to, term } = message;
      if (message.kind === "append-request")
        tried.set(`${to}/${term}/${message.seq}`, message.prevIndex);
      if (message.kind !== "append-response" || message.accepted) return message;
      const index = tried.get(`${from}/${term}/${message.seq}`);
      return index ? { ...message, index: index - 1, hintTerm: term } : message;
    },
  });
}
