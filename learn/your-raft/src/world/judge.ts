/** The verdicts on safety. They use only the lab's interface: `GetState`, `Start` and `applyCh`. */

import type { Json, Traits } from "../subject.ts";
import type { EventOf, Failure, RunEvent } from "./run.ts";

/** Follows the events of one run. */
export class Judge {
  /** The events in which each term got its leader, in their order. */
  readonly leaders: EventOf<"state">[] = [];
  readonly #mayRepeat: boolean;
  /** The tests of older editions remember over a crash what a server has applied. */
  readonly #mayResume: boolean;
  /** The first command that was applied at each index. */
  readonly #chosen = new Map<number, EventOf<"apply">>();
  readonly #started = new Map<Json, EventOf<"started">>();
  /** How far the service of each server is, and the event that brought it there. */
  readonly #services = new Map<number, { index: number; event: RunEvent }>();

  constructor({ mayRepeat }: Traits, snapshotEvery: number) {
    this.#mayRepeat = mayRepeat || snapshotEvery === 0;
    this.#mayResume = mayRepeat;
  }

  /** Returns what the event breaks, if anything. */
  check(event: RunEvent): Failure | undefined {
    if (event.kind === "state") return this.#checkLeader(event);
    if (event.kind === "apply") return this.#checkOrder(event) ?? this.#checkCommand(event);
    if (event.kind === "restore") return this.#checkSnapshot(event);
    if (event.kind === "panic")
      return failure(
        "Panic",
        `S${event.on} stops with ${event.message.replace(/^panic: /, "")}`,
        event,
      );
    if (event.kind === "restart" && !this.#mayResume)
      this.#services.set(event.on, { index: 0, event });
    if (event.kind !== "started") return undefined;
    // A goroutine that is held up in `Start` can return after its command has been applied.
    this.#started.set(event.command, event);
    return checkIndex(event, this.applicationOf(event.command));
  }

  /** The last index that a server's service has. */
  appliedBy(id: number): number {
    return this.#services.get(id)?.index ?? 0;
  }

  /** Where a command was first applied. */
  applicationOf(command: string): EventOf<"apply"> | undefined {
    return [...this.#chosen.values()].find((event) => event.command === command);
  }

  #checkLeader(event: EventOf<"state">): Failure | undefined {
    if (!event.isLeader) return undefined;
    const first = this.leaders.find(({ term }) => term === event.term);
    if (first === undefined) this.leaders.push(event);
    if (first === undefined || first.on === event.on) return undefined;
    const text = `S${first.on} and S${event.on} both lead term ${event.term}`;
    return failure("Election Safety", text, first, event);
  }

  #checkOrder(event: EventOf<"apply">): Failure | undefined {
    const { on, index } = event;
    const next = this.appliedBy(on) + 1;
    if (index === next) this.#services.set(on, { index, event });
    if (index === next || (index < next && this.#mayRepeat)) return undefined;
    const text = `S${on} applies index ${index}, but its service needs index ${next} next`;
    return failure("Order on applyCh", text, this.#services.get(on)?.event, event);
  }

  #checkCommand(event: EventOf<"apply">): Failure | undefined {
    const { on, index, command } = event;
    const first = this.#chosen.get(index) ?? event;
    this.#chosen.set(index, first);
    const [earlier, later] = [valueText(first.command), valueText(command)];
    if (earlier === later) return checkIndex(this.#started.get(command), event);
    const text = `at index ${index}, S${first.on} applied ${earlier}, and S${on} applies ${later}`;
    return failure("State Machine Safety", text, first, event);
  }

  /** A snapshot may set the service back, because the course's tests allow that. */
  #checkSnapshot(event: EventOf<"restore">): Failure | undefined {
    const { on, index, commands } = event;
    if (commands !== null && (index === null || index === commands.length)) {
      this.#services.set(on, { index: commands.length, event });
      return undefined;
    }
    const action =
      index === null ? "has saved a snapshot" : `delivers a snapshot for index ${index}`;
    const flaw =
      commands === null ? "are empty or unreadable" : `are those of index ${commands.length}`;
    return failure("Snapshot", `S${on} ${action}, but its bytes ${flaw}`, event);
  }
}

/** Writes a value as Go's `%v` does. */
export function valueText(value: Json): string {
  if (value === null) return "nil";
  if (typeof value !== "object") return String(value);
  const items = Object.values(value).map(valueText).join(" ");
  return Array.isArray(value) ? `[${items}]` : `{${items}}`;
}

function checkIndex(start?: EventOf<"started">, apply?: EventOf<"apply">): Failure | undefined {
  if (start === undefined || apply === undefined || start.index === apply.index) return undefined;
  const promise = `Start(${start.command}) returned index ${start.index}`;
  const text = `${promise}, but S${apply.on} applies it at ${apply.index}`;
  return failure("Index from Start", text, start, apply);
}

function failure(
  check: Failure["check"],
  text: string,
  ...events: (RunEvent | undefined)[]
): Failure {
  return { check, text, witnesses: events.filter((event) => event !== undefined) };
}
