/** What each way in tells the member about a call: who makes it, and how long it may take. */

import type { Caller } from "@holdfast/kv";
import { type CallOptions, Deadline } from "@holdfast/library";
import type { Clock } from "@holdfast/replica";

/** `caller` is read for each check, as a session may end and auth may be enabled during a call. */
export interface Identity {
  readonly caller: Caller | undefined;
}

export class CallContext extends Deadline {
  readonly identity: Identity;

  constructor(clock: Clock, identity: Identity, options: CallOptions, defaultMs?: number) {
    super(clock, options, defaultMs);
    this.identity = identity;
  }
}
