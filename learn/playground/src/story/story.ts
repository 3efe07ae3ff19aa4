/** Tells in a few sentences what became of a write. Each is made from the history of the run. */

import { capitalized, members } from "@holdfast/dashboard/words";
import type { Run } from "../game/game.ts";
import { RULES } from "../game/lessons.ts";
import type { Call, Flight, History } from "../stage/history.ts";
import { BREACHES, type Breach } from "./breaches.ts";
import {
  changesOf,
  disksWith,
  endOf,
  focusAt,
  has,
  hasOnDisk,
  indexOf,
  isRunning,
  lossesAt,
  outcomeAt,
  replacementOf,
  stateAt,
  votersOf,
} from "./facts.ts";
import { disksInWords, failureInWords, grouped, type Line, lettersInWords } from "./phrases.ts";
import { SAFEGUARDS } from "./safeguards.ts";

export interface Sentence extends Line {
  /** It shows a rule being broken, or at work. Rules count from 1. */
  readonly rule?: { readonly number: number; readonly isBroken: boolean };
  readonly flight?: Flight | undefined;
}

export interface Story {
  /** Empty before the first write. */
  readonly letter: string;
  readonly isLost: boolean;
  /** In the order of time. */
  readonly sentences: readonly Sentence[];
}

const SENTENCES_MAX = 6;

/** Why a member stops itself, by the code of its error. */
const FAILURES: Readonly<Record<string, string>> = {
  LOG_DIVERGED: ": its leader contradicts a committed entry",
  STORE_OUTDATED: ": its disk lacks what it has confirmed",
};

export function storyOf(run: Run): Story {
  const { history } = run;
  const write = focusAt(history, history.end);
  const [loss] = lossesAt(history, history.end);
  const letter = write?.letters ?? "";
  const end = loss === undefined ? history.end : endOf(loss.read);
  const culprit = culpritOf(run, letter, end);
  if (write === undefined) return { letter, isLost: false, sentences: culprit };
  const guards = loss === undefined ? safeguardsOf(run, write) : [];
  const subjects = [...culprit, ...guards.filter(({ rule }) => rule?.number === run.lesson)];
  const from = Math.min(write.at, ...subjects.map(({ at }) => at));
  const isInTime = ({ at }: Line): boolean => at >= from && at <= end;
  const elections = electionsOf(history, letter).filter(isInTime);
  const read = loss?.read ?? history.calls.findLast((call) => isAnsweredRead(call, write));
  // From the most to the least important. The sort below keeps this order within a moment.
  const candidates: readonly Sentence[] = [
    ...subjects,
    ...answerTo(history, write),
    ...(read === undefined ? [] : [readOf(history, read, write)]),
    ...elections.filter(({ isSecond }) => isSecond).slice(-1),
    ...elections.slice(-1),
    ...mixUpsOf(history, letter).filter(isInTime).slice(0, 1),
    ...stopsOf(history).filter(isInTime).slice(-1),
    ...erasuresOf(history, letter).filter(isInTime).slice(-2),
    ...(culprit.length > 0 ? forgottenVotesOf(history).filter(isInTime).slice(0, 1) : []),
    ...elections.slice(0, 1),
    ...guards,
    ...departuresOf(history, letter).filter(isInTime).slice(-1),
    ...arrivalOf(history, letter),
  ];
  const sentences = [...new Set(candidates)]
    .slice(0, SENTENCES_MAX)
    .sort((one, other) => one.at - other.at);
  return { letter, isLost: loss !== undefined, sentences };
}

/** Of the breaches of the rule that is off, the one that most concerns the write. */
function culpritOf({ history, off }: Run, letter: string, end: number): readonly Sentence[] {
  const rule = RULES[off - 1];
  if (rule === undefined) return [];
  const weightOf = ({ letters, isHarmful }: Breach): number =>
    (letter !== "" && letters.includes(letter) ? 2 : 0) + Number(isHarmful);
  const breaches = BREACHES[rule.name](history).filter(({ at }) => at <= end);
  const weight = Math.max(...breaches.map(weightOf));
  const gravest = breaches.filter((breach) => weightOf(breach) === weight);
  // Later leaders commit a write again, but the client has heard of the first time.
  const breach = gravest.find(({ isHarmful }) => weight > 0 && !isHarmful) ?? gravest.at(-1);
  if (breach === undefined) return [];
  const { at, id, text, flight } = breach;
  return [{ at, id, text, flight, rule: { number: off, isBroken: true } }];
}

function safeguardsOf({ history, off }: Run, write: Call): readonly Sentence[] {
  return RULES.flatMap(({ name }, k) => {
    const line = k + 1 === off ? undefined : SAFEGUARDS[name](history, write);
    return line === undefined ? [] : [{ ...line, rule: { number: k + 1, isBroken: false } }];
  });
}

function arrivalOf({ states }: History, letter: string): readonly Line[] {
  const first = states.find((state) => has(state, letter));
  if (first === undefined) return [];
  const { at, id, term } = first;
  return [{ at, id, text: `Member ${id} leads term ${term}, and adds ${letter} to its log.` }];
}

function answerTo(history: History, write: Call): readonly Line[] {
  const { id, endAt: at, outcome, letters: letter } = write;
  if (at === undefined) return [];
  const texts = {
    ok: `Member ${id} acknowledges ${letter}. ${letter} is on ${disksInWords(disksWith(history, letter, at), history.members.length)}.`,
    refused: `${failureInWords(history, write)}, so ${letter} is not acknowledged.`,
    unknown: `The client gets no answer from member ${id}, so ${letter} is not acknowledged.`,
  };
  return [{ at, id, text: texts[outcome] }];
}

function isAnsweredRead({ kind, outcome, at }: Call, write: Call): boolean {
  return kind === "read" && outcome === "ok" && at >= write.at;
}

function readOf(history: History, read: Call, write: Call): Line {
  const { id, found, letters: acknowledged } = read;
  const { letters: letter } = write;
  const at = endOf(read);
  const line = (text: string): Line => ({ at, id, text });
  if (found.includes(letter)) return line(`The read at member ${id} finds ${letter}.`);
  if (!acknowledged.includes(letter)) {
    return line(`The read at member ${id} lacks ${letter}, which had not been acknowledged.`);
  }
  const other = replacementOf(history, { write, read });
  if (other === undefined) return line(`The read at member ${id} misses ${letter}.`);
  const what = other.letter || `an entry of term ${other.term}`;
  const rival = history.calls.find((one) => one.kind === "write" && one.letters === other.letter);
  const isRivalOk = rival !== undefined && outcomeAt(rival, at) === "ok";
  const also = isRivalOk ? `, and ${what} is acknowledged too` : "";
  return line(
    `Member ${id} has committed ${what} in ${letter}’s place${also}. The read misses ${letter}.`,
  );
}

/** Two leaders of one term can give two entries the same index and term, against §5.3. */
function mixUpsOf(history: History, letter: string): readonly Line[] {
  return history.flights.flatMap(({ at, message }) => {
    if (message.kind !== "append-response" || !message.accepted) return [];
    const { from: id, to } = message;
    const follower = stateAt(history, id, at);
    const index = indexOf(follower, letter);
    const other = stateAt(history, to, at).log[index - 1];
    if (other === undefined || other.letter === letter || index > message.index) return [];
    if (other.term !== follower.log[index - 1]?.term) return [];
    const text = `Member ${id} confirms ${lettersInWords(other.letter)} but keeps ${letter}: both have index ${index} and term ${other.term}, so it takes them for the same entry.`;
    return [{ at, id, text }];
  });
}

interface Election extends Line {
  /** Another member has won the same term before. */
  readonly isSecond: boolean;
}

function electionsOf(history: History, letter: string): readonly Election[] {
  const [arrival] = arrivalOf(history, letter);
  const wins = history.ballots.filter(({ kind }) => kind === "became-leader");
  return wins.map((win) => {
    const { at, id, term } = win;
    const voters = votersOf(history, win);
    const rival = wins.find((one) => one.term === term && one.at < at);
    const isSecond = rival !== undefined;
    const [votes, none] = voters.length > 1 ? ["votes", "None"] : ["vote", "Neither"];
    const won = `Member ${id} wins term ${term} with the ${votes} of ${members(voters)}.`;
    const holder = [id, ...voters].find((one) => has(stateAt(history, one, at), letter));
    const line = (more: string): Election => ({ at, id, isSecond, text: `${won} ${more}`.trim() });
    if (rival !== undefined)
      return line(`So did member ${rival.id}, but a term must have only one leader.`);
    if (arrival === undefined || at < arrival.at) return line("");
    if (holder === id) return line(`The new leader has ${letter}.`);
    if (holder === undefined) return line(`${none} has ${letter}.`);
    // Without its own term's entry, which it adds as it wins.
    const [winnerTerm = 0, voterTerm = 0] = [id, holder].map(
      (one) => stateAt(history, one, at).log.findLast((cell) => cell.term < term)?.term,
    );
    const why =
      winnerTerm > voterTerm
        ? `, but last terms count first: ${winnerTerm} beats ${voterTerm}`
        : "";
    return line(`The new leader lacks ${letter}${why}.`);
  });
}

function erasuresOf(history: History, letter: string): readonly Line[] {
  return changesOf(history)
    .filter(({ before, after }) => has(before, letter) && !has(after, letter))
    .map(({ before, after: { at, id, status, term } }) => {
      const text =
        status === "up"
          ? `Member ${id} overwrites ${letter} with the log of the leader of term ${term}.`
          : `Member ${id} is ${status} and loses ${letter}, which ${
              hasOnDisk(before, letter) ? "it was overwriting" : "was only in memory"
            }.`;
      return { at, id, text };
    });
}

/** Members that go down with the write on disk. Those of one moment share a sentence. */
function departuresOf(history: History, letter: string): readonly Line[] {
  const gone = changesOf(history)
    .filter(({ before, after }) => isRunning(before) && !isRunning(after))
    .map(({ after }) => after)
    .filter((state) => hasOnDisk(state, letter) && state.status !== "stopped");
  return grouped(gone, (one, other) => one.at === other.at && one.status === other.status).map(
    (states) => {
      const [{ at, id, status }] = states;
      const who = capitalized(members(states.map((state) => state.id)));
      const [verb, disks] = states.length === 1 ? ["is", "its disk"] : ["are", "their disks"];
      return { at, id, text: `${who} ${verb} ${status}, with ${letter} on ${disks}.` };
    },
  );
}

function forgottenVotesOf(history: History): readonly Line[] {
  return changesOf(history)
    .filter(
      ({ before, after }) => before.vote !== 0 && before.vote !== before.id && !isRunning(after),
    )
    .filter(({ before, after }) => after.term < before.term || after.vote === 0)
    .map(({ before, after: { at, id, status } }) => {
      const text = `Member ${id} is ${status}, and forgets its vote for member ${before.vote}.`;
      return { at, id, text };
    });
}

function stopsOf(history: History): readonly Line[] {
  return changesOf(history)
    .filter(({ before, after }) => isRunning(before) && after.status === "stopped")
    .map(({ after: { at, id, failure } }) => {
      const why = FAILURES[failure] ?? "";
      return { at, id, text: `Member ${id} stops itself with ${failure}${why}.` };
    });
}
