/** Packets in the words of the paper's Figure 2: the names of its RPCs and of their fields. */

import { capitalized } from "@holdfast/dashboard/words";
import type { Flight } from "../stage/history.ts";
import { timeInWords } from "./phrases.ts";

/** All that the page says about one packet. */
export interface Card {
  readonly name: string;
  readonly fields: Readonly<Record<string, string | number | boolean>>;
  /** What a reader of the paper would not expect; empty if there is nothing. */
  readonly note: string;
}

const PRE_VOTE =
  "A PreVote asks whether an election could be won, and changes no term (thesis §9.6).";
const PRE_VOTE_REPLY =
  "This is not a vote. The member only says how it would vote, and stores nothing (thesis §9.6).";
const READ_INDEX = "A follower asks the leader how much of the log a read must see (thesis §6.4).";

export function cardOf({ message, entries }: Flight): Card {
  const { from, term } = message;
  const card = (name: string, fields: Card["fields"], note = ""): Card => ({ name, fields, note });
  switch (message.kind) {
    case "append-request": {
      const list = entries.map((cell) => `${cell.letter || "no-op"} (term ${cell.term})`);
      return card("AppendEntries", {
        term,
        leaderId: from,
        prevLogIndex: message.prevIndex,
        prevLogTerm: message.prevTerm,
        entries: `[${list.join(", ")}]`,
        leaderCommit: message.commit,
      });
    }
    case "append-response":
      return card("AppendEntries reply", { term, success: message.accepted }, hintOf(message));
    case "vote-request": {
      const { electionTerm, lastIndex: lastLogIndex, lastTerm: lastLogTerm } = message;
      const fields = { term: electionTerm, candidateId: from, lastLogIndex, lastLogTerm };
      return message.preVote ? card("PreVote", fields, PRE_VOTE) : card("RequestVote", fields);
    }
    case "vote-response":
      return message.preVote
        ? card("PreVote reply", { term, wouldVote: message.granted }, PRE_VOTE_REPLY)
        : card("RequestVote reply", { term, voteGranted: message.granted });
    case "read-request":
      return card("ReadIndex", { term }, READ_INDEX);
    case "read-response":
      return card("ReadIndex reply", { term, readIndex: message.index || "refused" }, READ_INDEX);
    case "forward-request":
      return card("Forward", { term }, "A follower passes a client’s write on to the leader.");
    case "forward-response":
      return card("Forward reply", { term });
    case "timeout-now":
      return card("TimeoutNow", { term }, "The leader hands over to this member (thesis §3.10).");
    default:
      return card(capitalized(message.kind.replace("-", " ")), { term });
  }
}

/** What a packet says, in a word or two. */
export function gistOf(flight: Flight): string {
  const { message, letters } = flight;
  if (message.kind === "append-response") return message.accepted ? "success" : "rejected";
  if (message.kind === "vote-response" && message.preVote)
    return message.granted ? "would vote" : "would refuse";
  if (message.kind === "vote-response") return message.granted ? "voteGranted" : "refused";
  return `${cardOf(flight).name} ${[...letters].join(", ")}`.trim();
}

/** "From member 1 to member 2. Sent at 60 ms, and lost." */
export function routeOf({ message, at, endAt, isLost }: Flight): string {
  const arrival = endAt === undefined ? "still in flight" : `delivered at ${timeInWords(endAt)} ms`;
  return `From member ${message.from} to member ${message.to}. Sent at ${timeInWords(at)} ms, and ${isLost ? "lost" : arrival}.`;
}

/** A packet with all its fields, on one line. */
export function flightInWords(flight: Flight): string {
  const { name, fields } = cardOf(flight);
  const list = Object.entries(fields).map((field) => field.join(" "));
  return `${name}: ${list.join(", ")}. ${routeOf(flight)}`;
}

/** Holdfast's replies carry an index, which those of the paper don't. */
function hintOf({ accepted, index, seq }: Flight["message"] & { kind: "append-response" }): string {
  if (accepted)
    return `It also confirms the log up to index ${index}, for the leader’s matchIndex.`;
  if (seq === 0) return "The request came from the leader of an earlier term.";
  return `The consistency check has failed. As a hint for nextIndex, the reply adds that the logs match at most up to index ${index}.`;
}
