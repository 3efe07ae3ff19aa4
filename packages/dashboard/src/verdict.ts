/** What the page says at the top, and what it offers to do. */

/** Path segment of the request that controls a server. */
export type ServerAction = "kill" | "start" | "pause" | "resume" | "cut-off" | "join";

/** The one thing to do next: a button, or a command to copy where there are no buttons. */
export type Step =
  | {
      readonly kind: "server";
      readonly id: number;
      readonly action: ServerAction;
      readonly label: string;
    }
  | { readonly kind: "test"; readonly action: "start" | "stop"; readonly label: string }
  | { readonly kind: "command"; readonly text: string };

/** A button whose action only its page knows. */
export interface OtherStep {
  readonly kind: "other";
  readonly label: string;
}

export interface Verdict<S = Step> {
  readonly headline: string;
  readonly reason: string;
  readonly isTrouble?: boolean;
  readonly step?: S;
}
