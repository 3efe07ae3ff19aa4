/** Messages between a server and its supervisor, over the channel between the processes. */

export type ChildMessage =
  /** The server accepts connections from clients and peers. */
  | { readonly kind: "listening" }
  /** The server knows the leader, which may be itself. */
  | { readonly kind: "leader"; readonly term: number; readonly leader: number }
  /** The server has failed. The message is one line for people. */
  | { readonly kind: "failed"; readonly message: string };

export type SupervisorMessage =
  /** Drop all traffic to and from peers, as if this server were gone. */
  | { readonly kind: "cut-off" }
  /** Connect with the peers again. */
  | { readonly kind: "join" };

/** Whether a supervisor started this process. */
export function isSupervised(): boolean {
  return process.send !== undefined && process.connected;
}

/** Sends a message to the supervisor, if there is one. */
export function notifySupervisor(message: ChildMessage): void {
  if (isSupervised()) process.send?.(message, undefined, undefined, () => {});
}

/** Returns undefined for anything that {@link notifySupervisor} doesn't send. */
export function parseChildMessage(value: unknown): ChildMessage | undefined {
  if (typeof value !== "object" || value === null || !("kind" in value)) return undefined;
  const message = value as ChildMessage;
  return ["listening", "leader", "failed"].includes(message.kind) ? message : undefined;
}

/**
 * Calls `handle` with each message from the supervisor until the returned function is called. Until
 * then, the process doesn't end by itself.
 */
export function onSupervisorMessage(handle: (message: SupervisorMessage) => void): () => void {
  const onMessage = (value: unknown): void => {
    const message = value as SupervisorMessage;
    if (["cut-off", "join"].includes(message?.kind)) handle(message);
  };
  if (isSupervised()) process.on("message", onMessage);
  return () => process.off("message", onMessage);
}
