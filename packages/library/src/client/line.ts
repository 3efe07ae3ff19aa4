/** The port to the network for clients and the members that serve them. */

/** A connection that keeps packets whole and in order. */
export interface Line {
  /** Never blocks, never throws. Does nothing once the line is closed. */
  send(packet: Uint8Array): void;
  /** Resolves when little of what was sent still waits on this side, or the line is closed. */
  drained(): Promise<void>;
  /** What has been sent still arrives, if possible. Closing it again does nothing. */
  close(): void;
  /** Adds what the dialer knows, such as a silent DNS, to the words for a timeout. */
  explain?(timeout: string): string;
  /** Why the line hasn't opened, if a caller can do something about it. */
  fault?(): LineFault | undefined;
  /**
   * Whether the other machine has accepted the connection. Until the line opens, it waits there in
   * the queue of a member that is busy or frozen. Closing it doesn't take it out of that queue.
   */
  isAccepted?(): boolean;
}

/**
 * - `other-protocol`: something else listens there, perhaps the HTTP port of a server.
 * - `resolving`: DNS may still answer.
 */
export type LineFault = "other-protocol" | "resolving";

/** What one end of a line learns. After `closed` there is nothing more. */
export interface LineEvents {
  /** The line can be used. Only the end that has dialed needs this. */
  opened(): void;
  /** The other end is alive: bytes have arrived, perhaps not yet a whole packet. */
  arriving(): void;
  received(packet: Uint8Array): void;
  /** The other end has closed the line, or it was lost. `why` is for people. */
  closed(why: string): void;
}

export interface LineLender {
  /** Like `dialer.dial`. If the call `isDone` when it closes the line, the lender may keep it. */
  dial(dialer: Dialer, address: string, user: LineEvents, isDone: () => boolean): Line;
}

export interface Dialer {
  /** Connects to the member at this address. Calls `events` later, never at once. */
  dial(address: string, events: LineEvents): Line;
}
