/** Packets that bring commands to the leader, and its refusals (thesis §6.2). */

import type { Index, NodeId, Refusal } from "@holdfast/raft";
import type { ByteReader } from "../bytes/byte-reader.ts";
import type { PacketCodec } from "./packet-codec.ts";
import {
  readServiceCommand,
  type ServiceCommand,
  withAfter,
  writeServiceCommand,
} from "./service-command.ts";

/**
 * Asks the leader to append commands. There is no answer if it does, because the sender recognizes
 * the committed entries. Without commands, it asks for each commit index at once.
 */
export interface ForwardRequest {
  readonly kind: "forward-request";
  readonly from: NodeId;
  readonly to: NodeId;
  readonly commands: readonly ServiceCommand[];
}

/**
 * Why the leader did not append a command:
 * - `too-much-uncommitted`: it can't take more now. Try again soon.
 * - `too-large`: the command exceeds its `commandBytesMax`.
 * - `transferring`: it is handing over leadership. Try again soon.
 * - `early`: it lacks the command that this one must follow. Send that again, and the later ones.
 */
export type ForwardRefusal =
  | Extract<Refusal, "too-much-uncommitted" | "too-large" | "transferring">
  | "early";

export interface ForwardResponse {
  readonly kind: "forward-response";
  readonly from: NodeId;
  readonly to: NodeId;
  /** The refused command; both are 0 for a request to open a session. */
  readonly session: Index;
  readonly seq: number;
  readonly reason: ForwardRefusal;
}

/** The codes of the reasons. Never change them. */
const REASONS: readonly (ForwardRefusal | undefined)[] = [
  undefined,
  "too-much-uncommitted",
  "too-large",
  "transferring",
  "early",
];

/** From cluster format 7 on, this byte and a count before a command are its `after`. */
const AFTER = 0x80;

export const FORWARD_REQUEST: PacketCodec<ForwardRequest> = {
  code: 7,
  lane: "append",
  write(writer, { commands }) {
    writer.count(commands.length);
    for (const command of commands) {
      if (afterOf(command) > 0) {
        writer.byte(AFTER);
        writer.count(afterOf(command));
      }
      writeServiceCommand(writer, command);
    }
  },
  read: (reader, from, to) => ({
    kind: "forward-request",
    from,
    to,
    commands: reader.list(() => readForwarded(reader)),
  }),
};

function readForwarded(reader: ByteReader): ServiceCommand {
  const code = reader.byte();
  if (code !== AFTER) return readServiceCommand(reader, code);
  const after = reader.count();
  const command = readServiceCommand(reader);
  if (command.kind === "apply" && after > 0) return withAfter(command, after);
  reader.fail("Only a command can follow another");
  return command;
}

/** 0 if the command needs no other before it. */
export function afterOf(command: ServiceCommand): number {
  return command.kind === "apply" ? (command.after ?? 0) : 0;
}

export const FORWARD_RESPONSE: PacketCodec<ForwardResponse> = {
  code: 8,
  lane: "append",
  write(writer, { session, seq, reason }) {
    writer.byte(REASONS.indexOf(reason));
    writer.count(session);
    writer.count(seq);
  },
  read(reader, from, to) {
    const reason = REASONS[reader.byte()];
    if (reason === undefined) reader.fail("Unknown reason");
    const session = reader.count();
    const seq = reader.count();
    return { kind: "forward-response", from, to, session, seq, reason: reason ?? "too-large" };
  },
};
