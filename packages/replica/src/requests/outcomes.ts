/**
 * Decides how proposals end, from the entries that are applied here (§5.3). A command that this
 * node has appended itself is recognized by its index and term, a forwarded one by its number in
 * the session.
 */

import type { Entry, Index, Term } from "@holdfast/raft";
import { assert, sometimes, unreachable } from "@holdfast/raft";
import type { Position } from "../basics/machine.ts";
import { ResultLostError } from "../errors.ts";
import type { Answer, OpenCommand, Sessions, SessionWatcher } from "../sessions/sessions.ts";
import type { CommandId } from "../wire/service-command.ts";
import type { ClientCommands } from "./client-commands.ts";
import type { Applied, Proposal } from "./proposal.ts";
import type { Proposals } from "./proposals.ts";

/** Learns what becomes of the commands of clients. */
type ClientWatcher<R> = Pick<ClientCommands<R>, "opened" | "answered" | "restored">;

export class Outcomes<R> implements SessionWatcher<R> {
  readonly #proposals: Proposals<R>;
  readonly #clients: ClientWatcher<R>;
  /** The term of the last entry applied here. */
  #appliedTerm: Term = 0;

  constructor(proposals: Proposals<R>, clients: ClientWatcher<R>) {
    this.#proposals = proposals;
    this.#clients = clients;
  }

  /** The state machine has applied the command in this entry. */
  applied(entry: Pick<Entry, "index" | "term">, result: R): void {
    if (this.#proposals.byIndex.isEmpty && entry.term === this.#appliedTerm) return;
    this.#settle(entry, { result, index: entry.index, term: entry.term });
  }

  /** The state machine got nothing from this committed entry. */
  passed(entry: Pick<Entry, "index" | "term">): void {
    this.#settle(entry, undefined);
  }

  /**
   * The state was restored from a snapshot, and `sessions` with it. They know the terms of the
   * entries that it covers.
   */
  restored(at: Position, sessions: Pick<Sessions<R>, "terms" | "answerTo">): void {
    const { terms } = sessions;
    for (const proposal of this.#proposals.all) {
      if (proposal.stage === "forwarded") {
        const answer = sessions.answerTo(this.#proposals.session.placeOf(proposal));
        if (answer === undefined) {
          proposal.isMissed = true;
        } else {
          sometimes("proposals: a snapshot has the answer to a command");
          this.#answer(proposal, answer);
        }
      } else if (proposal.stage === "appended" && proposal.index <= at.index) {
        sometimes("proposals: a snapshot covers the entry of a command");
        this.#conclude(proposal, terms.termAt(proposal.index), undefined);
      }
    }
    // The others may have been lost. Sending those with an answer again would only make the log
    // longer, and a node that is behind might need the next snapshot for it (seed 97002371).
    this.#proposals.sendAgain();
    this.#clients.restored(sessions);
    this.#advanceTo(at);
  }

  opened(session: Index, request: OpenCommand): void {
    this.#proposals.session.opened(session, request);
    this.#clients.opened(session, request);
  }

  /** A command of a session has an answer. It may be one of this replica. */
  answered(id: CommandId, answer: Answer<R>): void {
    const proposal = this.#proposals.session.find(id);
    if (proposal !== undefined) this.#answer(proposal, answer);
    else this.#clients.answered(id, answer);
  }

  #answer(proposal: Proposal<R>, answer: Answer<R>): void {
    switch (answer.kind) {
      case "applied": {
        const { index, term, result } = answer;
        this.#proposals.resolve(proposal, { result, index, term });
        break;
      }
      case "result-lost":
        this.#proposals.reject(proposal, new ResultLostError(answer));
        break;
      case "void":
        assert(proposal.refusal !== undefined, "proposals: settled by another");
        this.#proposals.reject(proposal, proposal.refusal);
        break;
      case "expired":
        for (const one of this.#proposals.session.end()) this.#expired(one);
        // A command that was proposed in this turn must not be sent before those.
        this.#proposals.sendAgain();
        break;
      case "outside":
        assert(false, "proposals: a pending command is outside the window of its session");
        break;
      default:
        unreachable(answer);
    }
  }

  /**
   * The session of this command has ended. If this node has applied all entries since it was sent,
   * it would have seen the command. So the command wasn't applied, and nothing that is still on its
   * way can change that (sessions-11).
   */
  #expired(proposal: Proposal<R>): void {
    if (proposal.isMissed) {
      sometimes("proposals: the session ends, and a command is forgotten");
      const message = "The session of this member has ended: earlier tries may have been applied";
      this.#proposals.giveUp(proposal, "forgotten", message);
    } else if (proposal.refusal !== undefined) {
      this.#proposals.reject(proposal, proposal.refusal);
    } else {
      sometimes("proposals: the session ends, and a command is sent in the next one");
      this.#proposals.restart(proposal);
    }
  }

  #settle(entry: Position, outcome: Applied<R> | undefined): void {
    let proposal = this.#proposals.byIndex.take(entry.index);
    while (proposal !== undefined) {
      const next: Proposal<R> | undefined = proposal.next;
      this.#conclude(proposal, entry.term, outcome);
      proposal = next;
    }
    // Last, so that superseded commands are rejected in the order of the log.
    this.#advanceTo(entry);
  }

  /**
   * The committed entry at the index of the proposal is of `term`. Without an outcome, this node
   * got it with a snapshot.
   */
  #conclude(proposal: Proposal<R>, term: Term | undefined, outcome: Applied<R> | undefined): void {
    if (term === undefined) {
      const message = "A snapshot covers the entry, and its term is no longer known";
      this.#proposals.giveUp(proposal, "forgotten", message);
    } else if (proposal.term !== term) {
      sometimes("proposals: another leader's entry has the index of a command");
      this.#proposals.superseded(proposal);
    } else if (outcome === undefined) {
      this.#proposals.reject(proposal, new ResultLostError(proposal));
    } else {
      this.#proposals.resolve(proposal, outcome);
    }
  }

  /**
   * Terms never decrease along a log (§5.3). So once an entry of a newer term is committed, entries
   * that an older leader put after it can't be.
   */
  #advanceTo({ index, term }: Position): void {
    if (term === this.#appliedTerm) return;
    this.#appliedTerm = term;
    for (const proposal of this.#proposals.all) {
      if (proposal.stage === "appended" && proposal.index > index && proposal.term < term) {
        sometimes("proposals: a newer term supersedes a command before its index is applied");
        this.#proposals.superseded(proposal);
      }
    }
  }
}
