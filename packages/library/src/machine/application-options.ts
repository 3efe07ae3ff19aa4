/** The options of `ApplicationMachine`: how a member observes and paces the user's machine. */

import type { MachineVersionError } from "@holdfast/replica";
import type { Holder } from "../port.ts";
import type { Heap } from "./atomic/journal.ts";
import type { Observe } from "./machine-events.ts";
import type { KeyedHash } from "./random.ts";
import type { Outcome } from "./run-command.ts";

export interface ApplicationMachineOptions {
  /** Whether a lease is held, according to the store on the same log. Default: it never is. */
  readonly isHeld?: (holder: Holder) => boolean;
  /**
   * Throws at each mistake that a member would only report or not notice: a command that throws,
   * changes the state before it refuses, or leaves it unstorable. Slow. Default false.
   */
  readonly isChecked?: boolean;
  /** Checks that a query changes nothing even if it scans a large state. Default false. */
  readonly checksScans?: boolean | undefined;
  readonly observe?: Observe;
  /** A monotonic clock in ms, to find slow commands and to pace the checks of scans. */
  readonly now?: () => number;
  /** Measures the heap. Default: there is always enough of it, for journals and for copies. */
  readonly heap?: Heap | undefined;
  /** For `at.uuid()`. Default: `weakHash`, which only tests and simulations may use. */
  readonly keyedHash?: KeyedHash | undefined;
  /** The date at log time 0, for timers with a date. Default: only entries with a date have one. */
  readonly dateOffset?: () => number | undefined;
  /**
   * A timer needs this command, which the code lacks. With true, the machine ignores all entries
   * from then on (application-34). By default the error is thrown.
   */
  readonly onStop?: (error: MachineVersionError, command: string) => boolean;
  /** Gives other work a turn. With it, a snapshot reads the state ahead of the disk. */
  readonly pause?: () => Promise<void>;
  /** The memory that a snapshot may use for that now. Default 64 MiB. */
  readonly aheadBytes?: (() => number) | undefined;
  /** Gets the name of each command before it runs, and undefined after it, with its entry. */
  readonly onRunning?: ((name: string | undefined, index: number) => void) | undefined;
  /** While it is true, a saved state will replace this one. So no command stops the machine. */
  readonly isProvisional?: () => boolean;
  /** Decides on a call that an upgrade has overtaken. Default: it calls the new validator. */
  readonly revalidate?: (isValid: () => boolean) => boolean;
  /** Gets the input of each command before the command can change it. */
  readonly onInput?: (input: unknown) => void;
  /** Gets the outcome of each command, with its entry. */
  readonly onOutcome?: (name: string, outcome: Outcome, input: unknown, index: number) => void;
}
