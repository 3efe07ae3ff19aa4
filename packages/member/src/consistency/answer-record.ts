/**
 * What a member has answered, as evidence for its next start (application-19). The checks in the
 * log come up to seconds after a command, so a process that is killed leaves commands that no check
 * covers. Therefore the member keeps a running hash of the results of each command. It writes these
 * hashes to a file before any caller gets a result, together with the hashes of a small state, or
 * of the outline of a large one. Both are left out when time is short, but the items that each
 * command names are always hashed. The next process compares its replay with all of these. Layout:
 * docs/internals/disk-format.md.
 */

import { type ApplicationMachine, Hash, type Outcome } from "@holdfast/library";
import type { Index } from "@holdfast/raft";
import type { Clock } from "@holdfast/replica";
import { ByteReader, ByteWriter, crc32, type MachineStart } from "@holdfast/replica";
import type { Place } from "./difference.ts";
import { hashOutcome } from "./result-hashes.ts";
import { readSpans, SampledSpans, type Span } from "./sampled-spans.ts";
import type { Marks } from "./state-digest.ts";
import { outlineOf } from "./state-outline.ts";
import { type Hashes, StateSample } from "./state-sample.ts";

/** The running hashes by command, and the entry after which they began. */
export type Results = readonly [since: Index, hashes: Marks];

export interface AnswerRecordOptions {
  readonly application: ApplicationMachine;
  readonly clock: Clock;
  /** Whether callers can get results now. Otherwise the file keeps what they have got before. */
  readonly isServing: () => boolean;
  /** The replay has led to something else than the file says. */
  readonly contradicted: (place: Place) => void;
  /** A command has run that no earlier process of this member has answered. */
  readonly exceeded: () => void;
}

interface Written {
  /** The version of the machine that was running. */
  readonly version: number;
  readonly since: Index;
  readonly results: Hashes;
  /** Of the state and of its outline. They may be from earlier entries than the results. */
  readonly samples: readonly Hashes[];
  readonly spans: readonly Span[];
}

const FORMAT = 1;

export class AnswerRecord {
  /** The last entry that has changed the state in this process; 0 if there is none. */
  index: Index = 0;
  /** The last entry that an earlier process could show to callers. */
  answeredBefore: Index = 0;
  /** The same, including this process. */
  answered: Index = 0;
  /** The last entries in this process with any command, and with one that is not a timer's. */
  ranAt: Index = 0;
  calledAt: Index = 0;
  /** An entry has changed the state since `index`, and hasn't ended yet. */
  isInEntry = false;
  readonly spans: SampledSpans;
  readonly #options: AnswerRecordOptions;
  readonly #writer = new ByteWriter(128);
  #start: MachineStart | undefined;
  #found: Written | undefined;
  #since: Index = 0;
  #results = new Map<string, Hash>();
  /** The hashes as of the last state that did not come from running commands. */
  #restored: Marks = new Map();
  /** Commands that have run before the last copy arrived, and perhaps on that copy too. */
  #carried: readonly string[] = [];
  /** The whole state, and for the times when that is too costly, its outline. */
  readonly #samples: readonly [whole: StateSample, outline: StateSample];
  /** The last command of the entry `index`, if that has run any. */
  #last: { readonly name: string; readonly input: unknown } | undefined;
  /** The commands after which this process has hashed the state or its outline. */
  readonly #sampled = new Set<string | undefined>();
  #hasRun = false;
  #isFlushDue = false;
  #written: Index = 0;

  constructor(options: AnswerRecordOptions) {
    const { application, clock } = options;
    this.#options = options;
    this.spans = new SampledSpans(application);
    this.#samples = [
      new StateSample(application, clock),
      new StateSample(application, clock, (state) => outlineOf(state, this.#last?.input)),
    ];
  }

  get results(): Results {
    return [this.#since, new Map(Array.from(this.#results, ([name, { value }]) => [name, value]))];
  }

  /** The commands that have run since the state was restored. */
  get commands(): readonly string[] {
    return [...new Set([...this.#unlike(this.#restored), ...this.#carried])];
  }

  /** Whether callers may have seen the present state, and none has seen a later one. */
  get isCurrent(): boolean {
    return !this.isInEntry && this.index >= this.answered && this.#options.isServing();
  }

  /** Call it before the replay. The saved state judges the entries up to `savedAt`. */
  open(start: MachineStart, savedAt: Index): void {
    const found = decode(start.record, start.storeId);
    this.#start = start;
    if (found === undefined || !start.canReach(found.results.index)) return;
    this.#found = found;
    this.spans.expected = found.spans.filter(({ last }) => last > savedAt);
    this.answeredBefore = found.results.index;
    this.answered = found.results.index;
  }

  /** The state comes from elsewhere now, and these results belong to it. */
  restore([since, hashes]: Results): void {
    this.#since = since;
    this.#restored = hashes;
    this.#carried = [];
    this.#results = new Map(
      Array.from(hashes, ([name, value]) => [name, Object.assign(new Hash(), { value })]),
    );
    for (const sample of this.#samples) sample.reset();
    this.spans.clear();
  }

  /** A copy has replaced the state at this entry. The hashes begin again, as on all members. */
  copied(index: Index): void {
    const commands = this.#unlike(this.#restored);
    this.restore([index, new Map()]);
    this.#carried = commands;
    this.applied(index);
  }

  /** The commands whose results so far are not those of `other`. */
  differingFrom([since, hashes]: Results): readonly string[] {
    return since === this.#since ? this.#unlike(hashes) : [];
  }

  noteOutcome(name: string, outcome: Outcome, input: unknown, index: Index): void {
    this.spans.add(index);
    hashOutcome(this.#results, name, outcome);
    this.ranAt = index;
    this.#hasRun = true;
    this.#last = { name, input };
  }

  /** The entry has changed the state. Call it before its result is returned. */
  applied(index: Index): void {
    const found = this.#found;
    this.index = index;
    if (!this.#hasRun) this.#last = undefined;
    if (found !== undefined && index <= found.results.index) this.#compare(found);
    else if (this.#hasRun) this.#options.exceeded();
    this.#hasRun = false;
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    // Callers get their results through promises that resolve later than this one. So one write
    // covers a whole batch of entries, and still comes before the first answer.
    void Promise.resolve().then(() => this.flush());
  }

  /** Writes what is new, unless the member doesn't serve. */
  flush(): void {
    const { index } = this;
    const start = this.#start;
    this.#isFlushDue = false;
    if (start === undefined || index === this.#written || !this.isCurrent) return;
    this.#hashStateIfCheap();
    const writer = this.#writer;
    const { number: version } = this.#options.application.current.version;
    writer.reset();
    for (const field of [FORMAT, start.storeId, version, this.#since]) writer.count(field);
    writer.count(index);
    writer.count(this.#results.size);
    for (const { value } of this.#results.values()) writer.u32(value);
    for (const { latest } of this.#samples) writeHashes(writer, latest);
    const checksum = writer.crc32(0, 0);
    writer.u32(checksum);
    this.spans.write(writer, checksum);
    start.writeRecord(writer.view());
    this.#written = index;
    this.answered = index;
  }

  #unlike(hashes: Marks): readonly string[] {
    return [...this.#results].flatMap(([name, { value }]) =>
      value === hashes.get(name) ? [] : [name],
    );
  }

  #hashStateIfCheap(): void {
    const [whole, outline] = this.#samples;
    const name = this.#last?.name;
    if (whole.take(this.index)) this.spans.clear();
    // One call is usually enough to show a changed command, so the first is never left out.
    else outline.take(this.index, !this.#sampled.has(name));
    this.#sampled.add(name);
  }

  #compare({ version, since, results, samples }: Written): void {
    const { application, contradicted } = this.#options;
    const { index } = this;
    const { number } = application.current.version;
    // An `upgrade` without `previous` has changed the shape of the state, and perhaps of results.
    // The other members judge that. A member that is alone must arrive at the same results.
    const isConverted = number > version && application.isConverted;
    if (number < version) return;
    if (!isConverted) this.#compareState(samples);
    if (index !== results.index || since !== this.#since) return;
    if (isConverted && this.#start?.isAlone !== true) return;
    const commands = namesUnlike(this.results[1], results);
    if (commands.length > 0)
      contradicted({ subject: `the results of ${commands[0]}`, index, commands });
  }

  #compareState(samples: readonly Hashes[]): void {
    const { index } = this;
    const place = () => ({ index, commands: this.commands, isOfState: true });
    if (this.spans.differsAt(index)) this.#options.contradicted({ subject: "state", ...place() });
    for (const [nth, hashes] of samples.entries()) {
      if (index !== hashes.index) continue;
      const marks = this.#samples[nth]?.marks();
      const names = marks === undefined ? ["state"] : namesUnlike(marks, hashes);
      const subject = names.find((name) => name !== "state") ?? names[0];
      if (subject !== undefined) this.#options.contradicted({ subject, ...place() });
    }
  }
}

function namesUnlike(marks: Marks, { values }: Hashes): readonly string[] {
  return [...marks].flatMap(([name, value], nth) => (value >>> 0 === values[nth] ? [] : [name]));
}

function writeHashes(writer: ByteWriter, { index, values }: Hashes): void {
  writer.count(index);
  writer.count(values.length);
  for (const value of values) writer.u32(value >>> 0);
}

/** Undefined unless the bytes begin with a whole record of this directory. */
function decode(bytes: Uint8Array, storeId: number): Written | undefined {
  const reader = new ByteReader(bytes);
  if (reader.count() !== FORMAT || reader.count() !== storeId) return undefined;
  const hashes = (): Hashes => ({ index: reader.count(), values: reader.list(() => reader.u32()) });
  const [version, since] = [reader.count(), reader.count()];
  const written = { version, since, results: hashes(), samples: [hashes(), hashes()] };
  const checksum = crc32(bytes, 0, 0, reader.offset);
  if (reader.u32() !== checksum || !reader.ok) return undefined;
  return { spans: readSpans(reader, bytes, checksum), ...written };
}
