/**
 * The commands of the replica itself, which travel in log entries of the kind `service`, and their
 * encoding.
 * Layout: docs/internals/wire-format.md, "Service commands".
 */

import type { Entry, Index } from "@holdfast/raft";
import { ByteReader } from "../bytes/byte-reader.ts";
import { ByteWriter } from "../bytes/byte-writer.ts";

/** Identifies a command of a client, however often it is sent (thesis §6.3, sessions-2). */
export interface CommandPlace {
  /** The index of the entry that opened the session (sessions-1). */
  readonly session: Index;
  /** The number of the command in its session, from 1. */
  readonly seq: number;
}

export interface CommandId extends CommandPlace {
  /** The client has the answers to all commands with lower numbers. */
  readonly floor: number;
}

export type ServiceCommand =
  /** Opens a session, and ends the earlier one of the client (sessions-1). */
  | {
      readonly kind: "open";
      /** Identifies the client, also after a restart. */
      readonly client: number;
      /** The client counts its sessions up, over restarts too. */
      readonly nth: number;
      /** The session ends when it wasn't used for this long, in ms of log time (sessions-6). */
      readonly ttlMs: number;
    }
  /** Applies a command, unless that was done before. */
  | (CommandId & {
      readonly kind: "apply";
      readonly command: Uint8Array;
      /** @internal The number that must be in the log first (sessions-15). No entry has it. */
      readonly after?: number;
    })
  /** Makes sure that a command is never applied, unless that was done before (sessions-9). */
  | (CommandId & { readonly kind: "settle" })
  /** Lets log time pass, so that something can expire (sessions-7). */
  | { readonly kind: "tick" }
  /** Raises the counters that a new cluster has taken over from an old one (recovery-5). */
  | { readonly kind: "skip"; readonly floor: number; readonly unconfirmed: number }
  /** Begins a cluster format, unless that or a newer one has begun before (formats-1). */
  | { readonly kind: "format"; readonly format: number };

/** The first byte. Never change these codes. */
const CODES: Readonly<Record<ServiceCommand["kind"], number>> = {
  tick: 0,
  open: 1,
  apply: 2,
  settle: 3,
  skip: 4,
  format: 5,
};
const TICK: ServiceCommand = { kind: "tick" };

export function writeServiceCommand(writer: ByteWriter, command: ServiceCommand): void {
  writer.byte(CODES[command.kind]);
  if (command.kind === "tick") return;
  if (command.kind === "format") {
    writer.count(command.format);
    return;
  }
  if (command.kind === "skip") {
    writer.count(command.floor);
    writer.count(command.unconfirmed);
    return;
  }
  if (command.kind === "open") {
    writer.count(command.client);
    writer.count(command.nth);
    writer.count(command.ttlMs);
    return;
  }
  writer.count(command.session);
  writer.count(command.seq);
  writer.difference(command.seq, command.floor);
  if (command.kind === "apply") writer.span(command.command);
}

/** The command of an `apply` is a view. Pass `code` if the first byte has been read. */
export function readServiceCommand(
  reader: ByteReader,
  code: number = reader.byte(),
): ServiceCommand {
  if (code === CODES.tick) return TICK;
  if (code === CODES.skip)
    return { kind: "skip", floor: reader.count(), unconfirmed: reader.count() };
  if (code === CODES.open) {
    const [client, nth, ttlMs] = [reader.count(), reader.count(), reader.count()];
    return { kind: "open", client, nth, ttlMs };
  }
  if (code === CODES.format) return { kind: "format", format: reader.count() };
  if (code > CODES.format) reader.fail("Unknown service command");
  const session = reader.count();
  const seq = reader.count();
  const floor = reader.difference(seq);
  if (code === CODES.settle) return { kind: "settle", session, seq, floor };
  return { kind: "apply", session, seq, floor, command: reader.span() };
}

/** Names the command's predecessor. A spread would give it a shape that slows every reader. */
export function withAfter(
  { session, seq, floor, command }: Extract<ServiceCommand, { kind: "apply" }>,
  after: number,
): ServiceCommand {
  return { kind: "apply", session, seq, floor, command, after };
}

const writer = new ByteWriter(16 << 10);

/** The data of the entry. */
export function encodeServiceCommand(command: ServiceCommand): Uint8Array {
  writer.reset();
  writeServiceCommand(writer, command);
  return writer.take();
}

/** Undefined if the bytes are not exactly one service command. */
export function decodeServiceCommand(data: Uint8Array): ServiceCommand | undefined {
  const reader = new ByteReader(data);
  const command = readServiceCommand(reader);
  return reader.isDone ? command : undefined;
}

/** The cluster format that this entry begins; 0 for all other entries, which aren't decoded. */
export function formatBegunBy({ kind, data }: Entry): number {
  if (kind !== "service" || data[0] !== CODES.format) return 0;
  const command = decodeServiceCommand(data);
  return command?.kind === "format" ? command.format : 0;
}
