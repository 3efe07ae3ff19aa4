/** Planted bugs in proposals and the wire codec (catalogue section I). */

import type { PlantedBug } from "./bug.ts";
import { STUCK, WRONG } from "./checks.ts";

const OUTCOMES = "replica/requests/outcomes.js";
const PROPOSALS = "replica/requests/proposals.js";
const PROPOSER = "replica/requests/proposer.js";

export const CLIENT_BUGS: readonly PlantedBug[] = [
  {
    name: "timeout-called-failure",
    title: "A command without an answer in time is reported as not committed",
    cites: ["I5", "fault:answer-lost"],
    changes: [
      {
        file: PROPOSALS,
        find: "const error = new OutcomeUnknownError(reason, sent, proposal);",
        put: "const error = refusal;",
      },
    ],
    expect: WRONG,
    seedsMax: 200,
  },
  {
    name: "other-entry-acknowledged",
    title: "Any entry that is applied at a command's index counts as the command",
    cites: ["I5", "§5.3"],
    changes: [{ file: OUTCOMES, find: "if (proposal.term !== term) {", put: "if (false) {" }],
    expect: WRONG,
    seedsMax: 500,
  },
  {
    name: "acknowledged-when-appended",
    title: "A command is acknowledged when the leader has appended it",
    cites: ["I7", "§5.3"],
    changes: [
      {
        file: PROPOSALS,
        find: "this.byIndex.add(proposal);",
        put: "this.resolve(proposal, { result: undefined, ...at });",
      },
    ],
    expect: WRONG,
    seedsMax: 100,
  },
  {
    name: "snapshot-calls-failure",
    title: "A command that is covered by a received snapshot is reported as not committed",
    cites: ["E14", "I5"],
    changes: [
      {
        file: OUTCOMES,
        find: "this.#conclude(proposal, terms.termAt(proposal.index), undefined);",
        put: "this.#proposals.superseded(proposal);",
      },
    ],
    expect: WRONG,
    seedsMax: 500,
  },
  {
    name: "deadlines-forgotten",
    title: "The deadlines of proposals are checked only once",
    cites: ["I4"],
    changes: [
      {
        file: PROPOSER,
        find: `if (next !== Number.POSITIVE_INFINITY)
            this.#alarm.by(`,
        put: `if (false)
            this.#alarm.by(`,
      },
    ],
    expect: STUCK,
    seedsMax: 500,
  },
  {
    name: "packet-memory-reused",
    title: "The buffer of a sent packet is reused too early",
    cites: ["E17"],
    changes: [
      {
        file: "replica/bytes/byte-writer.js",
        find: "this.start = this.at;",
        put: "this.at = this.start;",
      },
    ],
    expect: [...WRONG, ...STUCK],
    seedsMax: 50,
  },
  {
    name: "codec-32-bits",
    title: "Numbers on the wire are truncated to 32 bits",
    cites: ["G13"],
    changes: [
      {
        file: "replica/wire/service-command.js",
        find: "const [client, nth, ttlMs] = [reader.count(), reader.count(), reader.count()];",
        put: "const [client, nth, ttlMs] = [reader.count() >>> 0, reader.count(), reader.count()];",
      },
    ],
    expect: STUCK,
    seedsMax: 100,
  },
  {
    name: "codec-term-difference",
    title: "Terms are encoded as differences from the first one, but decoded from the previous one",
    cites: ["B2"],
    changes: [
      {
        file: "replica/wire/entry.js",
        find: `writer.difference(term, entry.term);
            term = entry.term;`,
        put: `writer.difference(prevTerm, entry.term);
            term = entry.term;`,
      },
    ],
    expect: [...WRONG, ...STUCK],
    seedsMax: 500,
  },
  {
    name: "frame-checksum-ignored",
    title: "A frame with a wrong checksum is accepted",
    cites: ["fault:packet-damaged"],
    changes: [
      {
        file: "replica/wire/framing.js",
        find: "if (u32At(bytes, at + 8) !== this.checksum(payload, payload.length)) {",
        put: "if (payload.length > this.payloadBytesMax) {",
      },
    ],
    expect: [...WRONG, ...STUCK],
    seedsMax: 200,
  },
];
