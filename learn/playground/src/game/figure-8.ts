/**
 * The lesson on Figure 8 of the paper (§5.4.2), with its five members, its indexes and its terms.
 *
 * Two things differ from the figure. A leader of Holdfast begins its term with an empty entry, so
 * entry 1 is that of term 2, and the entries of terms 3 and 4 are such entries too. And until (d),
 * a member that crashes in the paper is only cut off, so that the client can still get its answer.
 */

import type { NodeId } from "@holdfast/raft";
import type { Wait } from "../stage/player.ts";
import { QUESTIONS } from "./questions.ts";
import { ANSWER, cues, elected, paper, pause, type Rule, readAt, SILENCE, step } from "./script.ts";

/** The next move follows in the same millisecond, before a packet in flight arrives. */
const AT_ONCE = pause(0);

/** The leader learns that the member has A, and sends it the next entry at that moment. */
const confirmedA = (id: NodeId): Wait => ({ until: "matched", id, index: 2, ms: 1000 });

export const FIGURE_8: Rule = {
  name: "commit-old-term",
  title: "Don’t commit an old term by counting",
  topic: "Figure 8 of the paper",
  source: paper("§5.4.2, Figure 8", 9),
  without:
    "A leader now commits an entry of an earlier term as soon as a majority has it. Members 1 to 5 are the servers S1 to S5 of the paper’s Figure 8.",
  moral:
    "Voters compare lastLogTerm first, so a log that ends in a later term can overwrite an old entry that a majority has. That entry is safe only once a majority also has one of the leader’s own term.",
  replay: {
    isAcknowledged: false,
    why: "In (c), member 1 leaves its commitIndex at 1, because A is not of its own term. Member 5 still overwrites A in (d), but the client never had an OK.",
  },
  steps: [
    {
      label: "(a) Write A to members 1 and 2",
      panel: "a",
      ...step(
        "Member 1 leads term 2. The other three will be cut off, so its entry 2 will reach only member 2.",
        cues("cut-off", [3, 4, 5]),
        cues("write", [1], SILENCE),
      ),
    },
    {
      label: "(b) Let member 5 win term 3",
      panel: "b",
      ...step(
        "Member 1 drops out, and members 3 and 4 vote for member 5. It adds another entry at index 2, and drops out before it can send it.",
        cues("cut-off", [1], AT_ONCE),
        cues("reconnect", [3, 4, 5], AT_ONCE),
        cues("time-out", [5], elected(5)),
        cues("cut-off", [5], pause(40)),
      ),
    },
    {
      label: "(c) Let member 1 win term 4",
      ...step(
        "Member 1 returns with A in its log, and begins term 4 with an entry at index 3.",
        cues("reconnect", [1], pause(150)),
        cues("time-out", [1], elected(1)),
      ),
    },
    {
      label: "(c) Copy A to member 3",
      panel: "c",
      ...step(
        "Members 3 and 2 will confirm A, one after the other. The network will drop every copy of entry 3.",
        cues("cut-off", [2, 4], confirmedA(3)),
        cues("cut-off", [3], pause(500)),
        // Member 2 must answer a heartbeat, or the leader would step down. It must then miss the
        // leader's question about entry 3, whose answer would bring it that entry.
        cues("reconnect", [2], pause(300)),
        cues("cut-off", [2], pause(160)),
        // By now, the leader has given up its first request, and asks with an empty one.
        cues("reconnect", [2], confirmedA(2)),
      ),
    },
    {
      label: "(d) Call an election at member 5",
      question: QUESTIONS.oldTerm,
      ...step(
        "Member 1 has counted three copies of A, and has acknowledged it. Now member 1 crashes, and member 5 returns with its entry of term 3.",
        cues("cut-off", [1], AT_ONCE),
        cues("unplug", [1], AT_ONCE),
        cues("reconnect", [5], SILENCE),
        cues("reconnect", [3, 4], AT_ONCE),
        cues("time-out", [5], elected(5), pause(200)),
      ),
    },
    {
      label: "(d) Bring member 1 back",
      panel: "d",
      ...step(
        "Member 1 has the last copy of A, but the leader’s log wins.",
        cues("reconnect", [1], AT_ONCE),
        cues("start", [1], { until: "matched", id: 1, index: 3, ms: 2000 }),
      ),
    },
    readAt(5),
  ],
  otherEnding: {
    after: 4,
    steps: [
      {
        label: "(e) Play the other ending",
        panel: "e",
        ...step(
          "Go back to (c), with the rule on. This time, member 1 also gets its entry of term 4 to members 2 and 3 before it crashes.",
          cues("reconnect", [3], ANSWER, pause(40)),
        ),
      },
      {
        label: "(e) Call an election at member 5",
        question: QUESTIONS.ownTerm,
        ...step(
          "A majority has entry 3, of term 4, so member 1 has committed it and A with it. Now member 1 crashes, and member 5 returns.",
          cues("unplug", [1], AT_ONCE),
          // Together, members 2 and 3 might elect one of themselves before member 5 has asked.
          cues("cut-off", [3], AT_ONCE),
          cues("reconnect", [5], SILENCE, pause(20)),
          cues("reconnect", [3, 4], AT_ONCE),
          cues("time-out", [5], pause(40)),
        ),
      },
      readAt(2),
    ],
  },
};
