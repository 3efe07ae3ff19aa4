/** Repeats calls with idempotency keys from any process, and knows what each key must give. */

import { CommandFailed, NotDone, Refused, Unknown } from "@holdfast/library";
import { PATIENT } from "../checks/checker.ts";
import type { Program } from "../world/program.ts";
import type { ScriptedCluster } from "../world/scripted-cluster.ts";
import { type Bank, bankIn, type Charge } from "./bank.ts";

/** No run lasts this long. */
const LONG_MS = 86_400_000;
const SHORT_MS = 2000;

interface Request {
  readonly key: string;
  readonly scope: number;
  readonly rememberMs: number;
  readonly charge: Charge;
  /** The id of its line, or the text of its refusal. A short record has none, as it may expire. */
  answer: string | undefined;
}

export class Payers {
  readonly #requests: Request[] = [];

  /** The requests that have an answer now. */
  answered(): ReadonlySet<Request> {
    return new Set(this.#requests.filter(({ answer }) => answer !== undefined));
  }

  /** Makes a new request or repeats one, sometimes with another input. */
  async call(cluster: ScriptedCluster, program: Program): Promise<void> {
    const { dice } = cluster;
    const isNew = this.#requests.length === 0 || dice.chance(35);
    const recent = this.#requests.slice(dice.pick([0, -2]));
    const request = isNew ? this.#draw(cluster, program) : dice.pick(recent);
    if (request.answer === undefined || dice.chance(85))
      return this.#repeat(cluster, program, request);
    const got = await answerTo(program, request, { ...request.charge, cents: -1 });
    const isRight = got === "422" || isOpen(got);
    cluster.expect("keys: another input is refused", isRight, { request, got });
  }

  /** Call it without faults. Each known answer must come again, and the state must match them. */
  async check(cluster: ScriptedCluster, program: Program): Promise<void> {
    const repeat = async (request: Request): Promise<void> => {
      const got = await answerTo(program, request);
      cluster.equal("keys: a repeat gets the first answer", got, request.answer);
    };
    await Promise.all([...this.answered()].map(repeat));
    const { lines } = await bankIn(program).with(PATIENT).ask.all();
    for (const { charge, answer, rememberMs } of this.#requests) {
      const own = lines.filter(({ request }) => request === charge.request);
      const isApart = own.every(({ time }, at) => time - rememberMs >= (own[at - 1]?.time ?? -1e9));
      cluster.expect("keys: a request has one effect", isApart, own);
      const ids = own.map(({ id }) => id);
      if (answer !== undefined)
        cluster.equal("keys: the answer is the effect's", ids, isRefusal(answer) ? [] : [answer]);
    }
  }

  /** Call it without faults, while a good version with `charge` runs. */
  async checkFreeKeys(cluster: ScriptedCluster, program: Program): Promise<void> {
    await cluster.clock.sleep(SHORT_MS);
    const { lines } = await bankIn(program).with(PATIENT).ask.all();
    for (const request of this.#requests) {
      if (request.answer !== undefined || request.charge.until < Number.POSITIVE_INFINITY) continue;
      const got = await answerTo(program, request);
      const hasRun = !isOpen(got) && got !== "failed" && got !== "422";
      cluster.expect("keys: only the command's own answer is kept", hasRun, { request, got });
      const isNew = lines.every(({ id }) => id !== got);
      if (request.rememberMs === SHORT_MS) cluster.expect("keys: a record expires", isNew, request);
      else request.answer = got;
    }
  }

  /** A restore may have lost the answers that came after its backup had begun. */
  restored(certain: ReadonlySet<Request>, { lines }: Bank): void {
    for (const request of this.#requests) {
      const isKept = certain.has(request) || lines.some(({ id }) => id === request.answer);
      if (!isKept) request.answer = undefined;
    }
  }

  /** Requests of different scopes have the same key. */
  #draw({ dice }: ScriptedCluster, program: Program): Request {
    const { length } = this.#requests;
    const [key, scope] = [`key ${length >> 1}`, length % 2];
    const charge: Charge = {
      request: `${scope}/${key}`,
      cents: dice.between(1, 1000),
      fate: dice.pick(["succeeds", "succeeds", "refuses", "fragile"]),
      until: program.platform.date() + (dice.chance(30) ? 500 : Number.POSITIVE_INFINITY),
    };
    const rememberMs = dice.chance(20) ? SHORT_MS : LONG_MS;
    const request = { key, scope, rememberMs, charge, answer: undefined };
    this.#requests.push(request);
    return request;
  }

  async #repeat(cluster: ScriptedCluster, program: Program, request: Request): Promise<void> {
    const known = request.answer;
    const reordered = Object.fromEntries(cluster.dice.shuffled(Object.entries(request.charge)));
    const got = await answerTo(program, request, reordered as unknown as Charge);
    if (isOpen(got) || (known === undefined && UNKEPT.includes(got))) return;
    cluster.expect("keys: an equal input isn't refused", got !== "422", request);
    if (request.rememberMs === SHORT_MS) return;
    request.answer ??= got;
    cluster.equal("keys: a repeat gets the first answer", got, request.answer);
  }
}

/** These don't come from the command, so only a call without a record may get them. */
const UNKEPT: readonly string[] = ["failed", "invalid", "unknown-name"];

/** The caller has learned nothing. */
function isOpen(answer: string): boolean {
  return answer === "open";
}

function isRefusal(answer: string): boolean {
  return answer.startsWith("declined");
}

async function answerTo(
  program: Program,
  { key, scope, rememberMs, charge }: Request,
  input: Charge = charge,
): Promise<string> {
  const idempotency = { key, scope, rememberMs };
  try {
    return await bankIn(program)
      .with({ ...PATIENT, idempotency })
      .do.charge(input);
  } catch (error) {
    if (error instanceof CommandFailed) return "failed";
    if (error instanceof NotDone && error.reason === "unknown-name") return error.reason;
    if (error instanceof NotDone || error instanceof Unknown) return "open";
    if (!(error instanceof Refused)) throw error;
    if (error.code === "DECLINED") return error.message;
    return error.statusCode === 422 ? "422" : "invalid";
  }
}
