/** Runs a command as a client of the cluster. */

import {
  type Client,
  type ConnectOptions,
  connect,
  type Logger,
  NotDone,
  redirect,
  troubleReasonsOf,
  Unknown,
} from "@holdfast/node";
import { CliError, lineOf } from "../program/cli-error.ts";
import { type Flag, JSON_FLAG, type Settings, wholeNumber } from "../program/flags.ts";
import { printError } from "../program/output.ts";
import {
  addressesOf,
  CLUSTER_FLAGS,
  clusterAccess,
  directoryMemberOf,
  unreached,
} from "./cluster-flags.ts";
import { peerAddressOf } from "./endpoint-status.ts";

export const CLIENT_FLAGS: readonly Flag[] = [
  JSON_FLAG,
  { name: "timeout-ms", value: "MS", help: "Wait this long for an answer (default 5000)" },
  ...CLUSTER_FLAGS,
];

const NO_CLIENTS = "This member serves no clients: it was opened with openNode";

type Calls = Readonly<Record<string, (state: object, input: unknown) => unknown>>;
/** A client needs only the names of a machine. The members run it. */
type Names = { readonly commands?: Calls; readonly queries?: Calls };
type AnyClient = Client<Calls, Calls>;
type Unreached = { readonly trouble: string; readonly reasons: readonly string[] };
type Options = Omit<ConnectOptions<object, Calls, Calls>, "log">;

/** The time limit in the flags. Throws `UsageError`. */
export function timeoutOf(settings: Settings): number {
  return wholeNumber(settings, "timeout-ms", { fallback: 5000, min: 1, max: 86_400_000 });
}

/** Connects, calls `use`, which may call `names`, and closes the client. Throws `CliError`. */
export async function withClient<T>(
  settings: Settings,
  use: (client: AnyClient, limits: { readonly timeoutMs: number }) => Promise<T>,
  names: Names = {},
): Promise<T> {
  const timeoutMs = timeoutOf(settings);
  try {
    const client = await reach(settings, names, timeoutMs);
    const moves = directoryMemberOf(settings)?.follow((address) => redirect(client, address));
    const used = use(client, { timeoutMs }).finally(() => moves?.close());
    const result = await used.catch((error: unknown) => {
      const isBare = isUnanswered(error) && troubleReasonsOf(client).includes("no-machine");
      // There may be no majority, for which closing would wait in vain.
      void client.close();
      throw isBare ? new CliError(NO_CLIENTS, { cause: error }) : error;
    });
    await client.close();
    return result;
  } catch (cause) {
    // The errors of the library have a code. Others are bugs, and keep their stack.
    if (cause instanceof CliError || !(cause instanceof Error && "code" in cause)) throw cause;
    throw new CliError(explained(cause), { cause });
  }
}

function explained(error: Error): string {
  const line = lineOf(error);
  if (error instanceof Unknown) return `The write may or may not be applied. ${line}`;
  if (!isUnanswered(error)) return line;
  return `Nothing was changed. ${line}; holdfast status shows whether a majority runs`;
}

function isUnanswered(error: unknown): boolean {
  return error instanceof NotDone && error.reason === "no-answer";
}

async function reach(settings: Settings, names: Names, timeoutMs: number): Promise<AnyClient> {
  const members = (await addressesOf(settings)).map(({ address }) => address);
  const access = clusterAccess(settings);
  // Operators write their input for whichever version runs, so this client is never an older one.
  const machine = { version: Number.MAX_SAFE_INTEGER, state: () => ({}), commands: {}, ...names };
  const options = { machine, ...access };
  let reached = await attempt({ ...options, members }, timeoutMs);
  if ("trouble" in reached && reached.reasons.includes("other-protocol")) {
    const found = await Promise.allSettled(
      members.map(async (one) => (await peerAddressOf(one)) ?? one),
    );
    const peers = found.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
    if (peers.length === 0 && found[0]?.status === "rejected") throw found[0].reason;
    reached = await attempt({ ...options, members: peers }, timeoutMs);
  }
  if ("trouble" in reached) throw new CliError(unreached(reached.trouble));
  return reached;
}

/**
 * A client would keep trying. This one says why as soon as all addresses have failed once, unless
 * an answer of DNS may still come.
 */
async function attempt(options: Options, timeoutMs: number): Promise<AnyClient | Unreached> {
  let isConnected = false;
  const quiet = (): void => {};
  const warn: Logger["warn"] = (_fields, line) => {
    if (isConnected) printError(`holdfast ${line}`);
  };
  const log = { debug: quiet, info: quiet, warn, error: warn };
  const client = await connect({ ...options, log });
  for await (const { kind } of client.events()) {
    if (kind === "connected" || kind === "trouble") break;
  }
  if (troubleReasonsOf(client).includes("resolving")) {
    for await (const { kind } of client.events({ signal: AbortSignal.timeout(timeoutMs) })) {
      if (kind === "connected") break;
    }
  }
  const { trouble } = client.status();
  isConnected = trouble === undefined;
  if (trouble === undefined) return client;
  const reasons = troubleReasonsOf(client);
  await client.close();
  return { trouble, reasons };
}
