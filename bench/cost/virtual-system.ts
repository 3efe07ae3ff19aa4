/**
 * Replaces what Node asks of the operating system: time, TCP, syncs and the thread pool. The
 * product's own disk, network and clock then run unchanged, but the order of events depends on
 * neither the speed nor the load of the machine. Import the product after `installVirtualSystem`,
 * because it keeps references to some of these functions.
 */

import crypto from "node:crypto";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { Duplex } from "node:stream";
import { promisify } from "node:util";

/** What has been asked of the system so far. */
export const asked = { timers: 0, systemCalls: 0, poolJobs: 0 };

/** For a packet or a job in the pool. All calls together take less time than a heartbeat. */
const LATENCY_MS = 0.0001;
const HOST = "127.0.0.1";

const real = { setImmediate, setTimeout, fs: { ...fs }, connect: net.connect };
/** Sorted by time, and then by arrival. */
const tasks: Task[] = [];
let now = 0;
let isStarting = true;

export function installVirtualSystem(): void {
  replaceTime();
  replaceFiles();
  replaceTcp();
  // The flag `--random-seed` makes `Math.random` repeat.
  Object.assign(crypto, { randomInt: (end: number) => Math.floor(Math.random() * end) });
  syncBuiltinESMExports();
  runNext();
}

/** Until this call, time stands still during real I/O, such as locking a directory. */
export function endStart(): void {
  isStarting = false;
}

/** Has the methods of Node's timers that the product uses. */
class Task {
  readonly at: number;
  readonly run: () => void;

  constructor(delayMs: number, run: () => void) {
    this.at = now + delayMs;
    this.run = run;
    let index = tasks.length;
    for (; index > 0 && (tasks[index - 1] as Task).at > this.at; index--) {
      tasks[index] = tasks[index - 1] as Task;
    }
    tasks[index] = this;
  }

  cancel(): void {
    const index = tasks.indexOf(this);
    if (index < 0) return;
    tasks.copyWithin(index, index + 1);
    tasks.pop();
  }

  unref(): this {
    return this;
  }
}

/** Each task has a turn of the real event loop, so that its promises settle before the next. */
function runNext(): void {
  if (isStarting && process.getActiveResourcesInfo().some((name) => /Req|Connect/.test(name))) {
    real.setTimeout(runNext, 1);
    return;
  }
  real.setImmediate(runNext);
  const task = tasks.shift();
  if (task === undefined) return;
  now = task.at;
  task.run();
}

function replaceTime(): void {
  const epoch = Date.now();
  const setTimer = (run: () => void, delayMs = 0): Task => {
    asked.timers++;
    return new Task(delayMs, run);
  };
  const setInterval = (run: () => void, everyMs: number): object => {
    const tick = (): void => {
      task = setTimer(tick, everyMs);
      run();
    };
    let task = setTimer(tick, everyMs);
    const interval = { cancel: () => task.cancel(), unref: (): object => interval };
    return interval;
  };
  const cancel = (task?: Task): void => task?.cancel();
  Object.assign(globalThis, {
    setTimeout: (run: () => void, delayMs = 1) => setTimer(run, Math.max(1, delayMs)),
    setImmediate: setTimer,
    setInterval,
    clearTimeout: cancel,
    clearInterval: cancel,
  });
  performance.now = () => now;
  Date.now = () => epoch + Math.floor(now);
}

/** Files are real, but syncs do nothing. */
function replaceFiles(): void {
  const calls = { ...real.fs, fsyncSync() {}, fdatasyncSync() {} };
  for (const [name, call] of Object.entries(calls)) {
    if (!name.endsWith("Sync") || typeof call !== "function") continue;
    const counted = (...args: unknown[]): unknown => {
      asked.systemCalls++;
      return Reflect.apply(call, fs, args);
    };
    Object.assign(fs, { [name]: Object.assign(counted, call) });
  }
  const read = (...args: Parameters<typeof fs.readSync>) => ({ bytesRead: fs.readSync(...args) });
  Object.assign(fs, {
    open: inPool(fs.openSync),
    close: inPool(fs.closeSync),
    read: inPool(read),
    fsync: inPool(fs.fsyncSync),
    fdatasync: inPool(fs.fdatasyncSync),
  });
  Object.assign(fs.promises, {
    rename: promisify(inPool(fs.renameSync)),
    unlink: promisify(inPool(fs.unlinkSync)),
  });
  Object.assign(crypto, { randomFill: inPool((bytes: Buffer) => bytes.fill(1)) });
}

/** The form of `call` that takes a callback. */
function inPool(call: (...args: never[]) => unknown): (...args: unknown[]) => void {
  return (...args) => {
    const done = args.pop() as (error: unknown, result?: unknown) => void;
    asked.poolJobs++;
    new Task(LATENCY_MS, () => {
      let result: unknown;
      try {
        result = Reflect.apply(call, undefined, args);
      } catch (error) {
        return done(error);
      }
      done(null, result);
    });
  };
}

/** Unix sockets stay real, as the lock of a directory needs them. */
function replaceTcp(): void {
  const servers = new Map<number, net.Server>();
  const { listen } = net.Server.prototype;
  Object.assign(net.Server.prototype, {
    listen(this: net.Server, ...args: [{ readonly port?: number }, () => void]): unknown {
      const [{ port }, onListening] = args;
      if (port === undefined) return Reflect.apply(listen, this, args);
      servers.set(port, this);
      this.address = () => ({ address: HOST, family: "IPv4", port });
      new Task(0, onListening);
      return this;
    },
  });
  const connect = (...args: [{ readonly port?: number }, (() => void)?]): unknown => {
    const [{ port }, onConnect] = args;
    if (port === undefined) return Reflect.apply(real.connect, net, args);
    const near = new VirtualSocket();
    const server = servers.get(port);
    new Task(0, () => {
      if (server === undefined) return void near.destroy(new Error(`Port ${port} is closed`));
      server.emit("connection", near.other);
      near.emit("connect");
      onConnect?.();
    });
    return near;
  };
  Object.assign(net, { connect });
}

/** Counts a system call for each write, and one for the read at the other end. */
class VirtualSocket extends Duplex {
  readonly other: VirtualSocket;
  readonly remoteAddress = HOST;
  readonly localAddress = HOST;

  constructor(other?: VirtualSocket) {
    // The default differs between versions of Node.
    super({ highWaterMark: 64 << 10, allowHalfOpen: false });
    this.other = other ?? new VirtualSocket(this);
  }

  override _read(): void {}

  override _write(bytes: Buffer, _encoding: string, done: () => void): void {
    asked.systemCalls += 2;
    new Task(LATENCY_MS, () => this.other.push(bytes));
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    new Task(LATENCY_MS, () => this.other.destroy());
    done(error);
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  setTimeout(): void {}

  setNoDelay(): void {}

  setKeepAlive(): void {}
}
