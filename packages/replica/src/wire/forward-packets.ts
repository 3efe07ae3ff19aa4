/** Packets that bring commands to the leader, and its refusals (thesis §6.2). */

import type { Index, NodeId, Refusal } from "@holdfast/raft";
import type { PacketCodec } from "./packet-codec.ts";
import { readServiceCommand, type ServiceCommand, writeServiceCommand } from "./service-command.ts";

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

export const FORWARD_REQUEST: PacketCodec<ForwardRequest> = {
  code: 7,
  lane: "append",
  write(writer, { commands }) {
    writer.count(commands.length);
    for (const command of commands) writeServiceCommand(writer, command);
    // Only cluster format 7 has these numbers.
    if (commands.some(afterOf)) for (const command of commands) writer.count(afterOf(command));
  },
  read(reader, from, to) {
    const plain = reader.list(() => readServiceCommand(reader));
    const withAfter = (command: ServiceCommand): ServiceCommand => {
      const after = reader.count();
      if (after === 0) return command;
      if (command.kind !== "apply") reader.fail("Only a command can follow another");
      return command.kind === "apply" ? { ...command, after } : command;
    };
    if (reader.isDone) return { kind: "forward-request", from, to, commands: plain };
    const commands = plain.map(withAfter);
    if (!commands.some(afterOf)) reader.fail("Packet has bytes after its end");
    return { kind: "forward-request", from, to, commands };
  },
};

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
