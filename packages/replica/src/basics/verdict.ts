/** The answers to a hello. */

/**
 * - `welcome`: the connection is accepted, packets may follow.
 * - `starting`, `founding`: not yet; try again soon.
 * - `founded`: the sender doesn't know its cluster yet, and the answer says which one it is.
 * - `newcomer`: this node isn't a member, mostly because its directory is new. So it is not the one
 *   that the sender expects.
 * - `joining`: the sender is new, and may soon replace the member with its name.
 * - `name-in-use`: the sender is new, but the member with its name was heard a short time ago.
 * - `other-address`: the sender is new, but the member with its name has another address.
 * - `unknown-name`: the sender is new, and there is no member with its name.
 * - `other-node`: the sender expected another node at this address.
 * - `other-members`: the two nodes were started with different lists of members.
 * - `other-cluster`: the two nodes belong to different clusters.
 * - `other-store`: the cluster knows the sender with another directory.
 * - `other-formats`: no version of the formats can be read by both.
 * - `twin`: another process is running under the sender's id.
 * - `outdated`: one of the two directories is an older copy.
 * - `unreadable`: not a hello of this version.
 * - `restored-too`: the two nodes belong to different clusters, restored from the same one.
 */
export const VERDICTS = [
  "welcome",
  "starting",
  "founding",
  "founded",
  "newcomer",
  "joining",
  "name-in-use",
  "other-address",
  "unknown-name",
  "other-node",
  "other-members",
  "other-cluster",
  "other-store",
  "other-formats",
  "twin",
  "outdated",
  "unreadable",
  "restored-too",
] as const;

/**
 * An answer to a hello. `unproven` says that the sender is new, and gets no place by itself
 * (identity-18). That verdict has no byte of its own on the wire: see `hello.ts`.
 */
export type Verdict = (typeof VERDICTS)[number] | "unproven";

/** Not refusals: the sender tries again soon. */
export const NOT_YET: readonly Verdict[] = ["starting", "founding", "founded", "joining"];
