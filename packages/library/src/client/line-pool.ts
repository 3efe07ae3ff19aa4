/**
 * Keeps the connection of a finished call open for the next call to the same address. A member that
 * runs slow commands needs several times as long to accept a connection as to answer on an old one.
 */

import type { Clock, Timer } from "@holdfast/replica";
import type { Dialer, Line, LineEvents, LineLender } from "./line.ts";

/** Nothing checks an idle connection, so it is trusted only briefly. */
const IDLE_MS = 2000;

interface Connection {
  readonly address: string;
  readonly line: Line;
  /** Undefined between two calls. */
  user: LineEvents | undefined;
}

export class LinePool implements LineLender {
  readonly #clock: Clock;
  readonly #idle = new Map<Connection, Timer>();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  dial(dialer: Dialer, address: string, user: LineEvents, isDone: () => boolean): Line {
    const connection = this.#reuse(address, user) ?? this.#open(dialer, address);
    connection.user = user;
    const close = (): void => {
      if (connection.user !== user) return;
      connection.user = undefined;
      const drop = (): void => this.#drop(connection);
      if (this.#isClosed || !isDone()) drop();
      else this.#idle.set(connection, this.#clock.setTimer(IDLE_MS, drop));
    };
    const { line } = connection;
    return { send: (packet) => line.send(packet), drained: () => line.drained(), close };
  }

  close(): void {
    this.#isClosed = true;
    for (const connection of this.#idle.keys()) this.#drop(connection);
  }

  #reuse(address: string, user: LineEvents): Connection | undefined {
    const connection = [...this.#idle.keys()].find((one) => one.address === address);
    if (connection === undefined) return undefined;
    this.#idle.get(connection)?.cancel();
    this.#idle.delete(connection);
    void Promise.resolve().then(() => connection.user === user && user.opened());
    return connection;
  }

  #open(dialer: Dialer, address: string): Connection {
    const line = dialer.dial(address, {
      opened: () => connection.user?.opened(),
      arriving: () => connection.user?.arriving(),
      received: (packet) => connection.user?.received(packet),
      closed: (why) => {
        connection.user?.closed(why);
        this.#drop(connection);
      },
    });
    const connection: Connection = { address, line, user: undefined };
    return connection;
  }

  #drop(connection: Connection): void {
    this.#idle.get(connection)?.cancel();
    this.#idle.delete(connection);
    connection.user = undefined;
    connection.line.close();
  }
}
