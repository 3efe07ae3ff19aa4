/**
 * The interface between the simulated world and the Raft under test, which is called the subject.
 *
 * The two run in lock step. The world gives a server one input, and the server runs until all its
 * goroutines wait. No time passes during a step. The same inputs at the same times always give the
 * same outputs. Nothing above this interface knows Go.
 *
 * A server includes the service above Raft. That service reads `applyCh`, keeps the list of the
 * commands, and takes snapshots of that list.
 */

/** An implementation of the lab. */
export interface Subject {
  readonly traits: Traits;
  /** Where a plan can hold a goroutine up. Plans use the index, which added prints don't change. */
  readonly places: readonly Place[];
  /** Begins a life of a server, whose first input is `make`. Its earlier life must not be used. */
  spawn(id: number): Server;
}

/** What differs between the editions of the lab. */
export interface Traits {
  /** Whether the lab has `Snapshot(index, bytes)`, as it does since 2021. */
  readonly hasSnapshots: boolean;
  /** Whether `applyCh` may repeat an index even with snapshots. Without them, it always may. */
  readonly mayRepeat: boolean;
  /** Whether the tests always start a command again after 2 s, as before 2018. Default false. */
  readonly alwaysRetries?: boolean;
}

/** A line of the student's code, such as `raft.go:212`. */
export type Line = string;

/** A point at which a goroutine can be held up. */
export interface Place {
  /** Before `Lock`, after `Unlock`, before a channel send, or in the service after a receive. */
  readonly kind: "lock" | "unlock" | "send" | "service";
  /** The service has no line. */
  readonly line?: Line;
  /** The name of the function around the line. */
  readonly within?: string;
}

/** One life of a server, from `Make` to a crash. Its clock starts at 0. */
export interface Server {
  /** When the server needs a `wake`, by its clock. It can be a fraction, or `Infinity`. */
  readonly wakeAtMs: number;
  /**
   * Sets the clock, unless that would turn it back, and runs one input. No step follows a `panic`.
   * It throws if the program exceeds a limit on output or memory, and the world lets that pass.
   */
  step(nowMs: number, input: Input): Output[];
  /** Returns what a crash at this moment would keep. */
  disk(): Disk;
  /** Lists the goroutines that wait in the student's code. Call it only at the end of a run. */
  waiting(): Goroutine[];
}

/** The contents of the persister, in an encoding that only the subject knows. */
export interface Disk {
  readonly state: string;
  readonly snapshot: string;
}

/** A value in a message or on `applyCh`. */
export type Json = null | boolean | number | string | readonly Json[] | Body;

/**
 * The arguments or the reply of a call, by the student's names and with zero values. The world
 * passes on the very object that it got, and the subject leaves out what gob would.
 */
export interface Body {
  readonly [field: string]: Json;
}

/** What the world does to a server. */
export type Input =
  | Make
  /** Fires the timer that is due at `wakeAtMs`. */
  | { readonly kind: "wake" }
  /** Calls `Start`. If the server leads, `started` follows, in a later step if it has to wait. */
  | { readonly kind: "start"; readonly command: string }
  /** Runs a handler. The world chooses the `id`, which comes back in `reply`. */
  | { readonly kind: "request"; readonly id: number; readonly method: string; readonly body: Body }
  /** Ends the server's `call` with this `id`. Without a body, `Call` returns false. */
  | { readonly kind: "return"; readonly id: number; readonly body?: Body | undefined }
  /** Turns off all pauses that haven't begun. */
  | { readonly kind: "calm" };

/** Calls `Make`. */
export interface Make {
  readonly kind: "make";
  readonly size: number;
  /** Decides all randomness of this life. It is below 2^32. */
  readonly seed: number;
  /** The first life has no disk. */
  readonly disk?: Disk | undefined;
  /** The service takes a snapshot at each multiple of this index, or never if it is 0. */
  readonly snapshotEvery: number;
  /** At each of these places, about every other visit waits for 1 to `longestMs`. */
  readonly pauses: readonly Pause[];
  /** Adds `fields`, `print` and each output's `Origin`. That is slow, and changes nothing else. */
  readonly isDetailed: boolean;
}

/** A place that a plan has turned on. */
export interface Pause {
  readonly place: number;
  readonly longestMs: number;
  /** If this is given, only these visits can wait. Each life counts a place's visits from 1. */
  readonly only?: readonly number[] | undefined;
}

/** What a server does during a step. A run's hash leaves out `Detail`, `Origin` and stacks. */
export type Output = (Action | Detail) & Origin;

/** Where an output comes from. Only a detailed life reports it. */
export interface Origin {
  /** The line of the `Call`, the send on `applyCh`, the assignment, or the handler's `return`. */
  readonly line?: Line;
  /** Tells the goroutines of one life apart. For `apply` and `restore`, it is the sender. */
  readonly goroutine?: number;
}

/** An output that every life reports. */
export type Action =
  /** The `method` is the student's text, such as `Raft.RequestVote`. `to` can be the caller. */
  | { kind: "call"; id: number; to: number; method: string; body: Body }
  | { kind: "reply"; id: number; body: Body }
  /** The answer of `GetState` has changed. */
  | { kind: "state"; term: number; isLeader: boolean }
  | { kind: "started"; command: string; index: number; term: number }
  /** The service has received a command. It keeps the command only if the index is the next. */
  | { kind: "apply"; index: number; command: Json }
  /** The service calls `Snapshot`. */
  | { kind: "snapshot"; index: number }
  /**
   * The service has replaced its list by a snapshot, in which `commands[0]` has index 1. They are
   * null if the bytes are empty or unreadable. `index` is the `SnapshotIndex` on `applyCh`, or
   * null if the service has read the snapshot from the persister before `Make`.
   */
  | { kind: "restore"; index: number | null; commands: Json[] | null }
  /** A goroutine is held up for `ms`, until the `resume` with the same `id`. */
  | { kind: "pause"; id: number; place: number; visit: number; ms: number }
  | { kind: "resume"; id: number; place: number }
  /** The program has ended, by a panic, a fatal error or an exit. It is the last output. */
  | { kind: "panic"; message: string; stack: Frame[] };

/** An output that only a detailed life reports. */
export type Detail =
  /** The fields of `Raft` that have changed, as text: `{ log: "[{0 nil} {1 A}]", term: "1" }`. */
  | { kind: "fields"; changed: Record<string, string> }
  /** The program has saved to the persister. */
  | { kind: "save" }
  /** The service calls `CondInstallSnapshot`. If that returns true, `restore` follows. */
  | { kind: "offer"; index: number }
  | { kind: "print"; text: string };

/** A goroutine that waits. */
export interface Goroutine {
  readonly id: number;
  /** In a `loop` it runs without ever waiting. If it has `ended`, it has left a lock locked. */
  readonly waitsFor:
    | "lock"
    | "send"
    | "receive"
    | "select"
    | "condition"
    | "call"
    | "sleep"
    | "loop"
    | "ended";
  /** Whether it is the service, which doesn't read `applyCh` while it is in the student's code. */
  readonly isService: boolean;
  /** The lines at which it took the locks that it still holds. Only a detailed life knows them. */
  readonly holds: readonly Line[];
  readonly stack: readonly Frame[];
}

/** A call in the student's code. A stack has the innermost call first. */
export interface Frame {
  readonly line: Line;
  readonly within: string;
}
