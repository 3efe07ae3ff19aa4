/**
 * One key in the editor: what was read of it, what the user has made of that, and the writes.
 *
 * Each opened key gets a new draft, and an answer changes only the draft that has asked for it. So
 * a late answer can't reach another key. A write takes effect only if the key still has the
 * revision that the draft showed when the user asked for the write.
 */

import { editableText, fromBase64, keyLabel, toBytes } from "./bytes.ts";
import { isJson, jsonMistakeIn } from "./json-mistake.ts";
import { readKey, replaceKey, type StoredValue } from "./kv-client.ts";
import { confirms } from "./question.ts";
import { formatCount } from "./words.ts";

const SAVED = "Saved on a majority.";
const UNSAVED = "Your latest changes aren't saved.";
const NOT_TEXT = "Not text, not editable here.";
const RESERVED = "A lock or a job uses this key, so it can't be edited.";
const NOTHING = new Uint8Array();

export class KeyDraft {
  /** In base64. */
  readonly key: string;
  readonly label: string;
  /** False until the first answer. Nothing can be changed before that. */
  isLoaded = false;
  /** The revision that writes replace. Undefined if the key doesn't exist. */
  stored: StoredValue | undefined;
  /** What is in the field, with the user's changes. Undefined if the value isn't text. */
  text: string | undefined;
  /** The bytes that the user began with: those of `stored`, or of an older revision. */
  base: Uint8Array = NOTHING;
  #isRestored = false;
  /** This stays true after the key is gone. Written again, it would block its lock forever. */
  #isReserved = false;
  #isWriting = false;
  #note = "";
  /** Why the last write has failed. */
  #failure: string | undefined;
  readonly #changed: () => void;

  /** `changed` is called whenever there is something new to show. */
  constructor(key: string, changed: () => void) {
    this.key = key;
    this.label = keyLabel(fromBase64(key));
    this.#changed = changed;
  }

  get isEditable(): boolean {
    return this.text !== undefined && !this.#isReserved;
  }

  /** Whether the field has text that the user has typed, and that isn't stored. */
  get hasTyped(): boolean {
    return this.isLoaded && this.text !== editableText(this.base);
  }

  get canSave(): boolean {
    if (!this.isLoaded || this.#isWriting || this.#isReserved) return false;
    return this.stored === undefined || this.#isRestored || this.hasTyped;
  }

  get canDelete(): boolean {
    return !this.#isWriting && this.stored !== undefined;
  }

  /** The text beside the buttons. */
  get message(): string {
    if (this.#note === SAVED && this.hasTyped) return UNSAVED;
    if (this.#note === UNSAVED && !this.hasTyped) return "";
    if (this.#note !== "" || !this.isLoaded || this.isEditable) return this.#note;
    return this.#isReserved ? RESERVED : NOT_TEXT;
  }

  /** Resolves with whether the text in the field may be replaced, and asks if it isn't saved. */
  async mayDiscard(): Promise<boolean> {
    if (!this.hasTyped) return true;
    const title = `Discard your changes to ${this.label}?`;
    const text = this.#isWriting ? "The member hasn't confirmed them." : "They aren't saved.";
    return await confirms({ title, text, no: "Keep editing", yes: "Discard" });
  }

  /** Loads the key, and later the changes of other clients. Keeps what the user has typed. */
  async refresh(): Promise<void> {
    if (!this.isLoaded) return await this.#load();
    const before = this.stored;
    let outcome = await readKey(this.key);
    // The response may come from a member that is behind. Only the leader knows that a key is gone.
    const isGone = before !== undefined && "result" in outcome && outcome.result === undefined;
    if (isGone) outcome = await readKey(this.key, { isFresh: true });
    if ("failure" in outcome || this.#isWriting || before !== this.stored) return;
    this.#follow(outcome.result);
  }

  /** Puts the value of a revision into the field. It is stored only if the user saves it. */
  async restore(revision: number, isWanted: () => boolean): Promise<void> {
    if (!this.isLoaded || this.#isReserved) return;
    const outcome = await readKey(this.key, { revision });
    if ("failure" in outcome) return this.#tell(outcome.failure);
    if (!isWanted() || !(await this.mayDiscard()) || this.#isWriting) return;
    this.#fill(outcome.result?.value ?? NOTHING);
    this.#isRestored = revision !== this.stored?.revision;
    const text = `Revision ${formatCount(revision)}. Save makes it the newest.`;
    this.#tell(this.#isRestored ? text : "");
  }

  async save(): Promise<void> {
    const { stored, text } = this;
    if (!this.canSave || !(await this.#mayStore(text))) return;
    await this.#write(stored, text === undefined ? this.base : toBytes(text));
  }

  async delete(): Promise<void> {
    const { stored } = this;
    if (this.canDelete && (await this.#mayDelete())) await this.#write(stored, undefined);
  }

  /** Takes back the words about a failed write, once the member answers again. */
  forgetFailure(): void {
    if (this.#note === this.#failure) this.#tell(UNSAVED);
  }

  async #load(): Promise<void> {
    // Without a leader an older value is better than none.
    let outcome = await readKey(this.key, { isFresh: true });
    if ("failure" in outcome) outcome = await readKey(this.key);
    if (this.isLoaded) return;
    if ("failure" in outcome) return this.#tell(`${outcome.failure} The page keeps trying.`);
    this.isLoaded = true;
    this.#take(outcome.result);
  }

  /** Reacts to what the store has now. */
  #follow(now: StoredValue | undefined): void {
    const before = this.stored;
    if (now === undefined) {
      if (before === undefined) return;
      this.stored = undefined;
      this.#tell(`${this.#whyGone(before)} ${this.#undoOf(before)}`);
    } else if (now.revision > (before?.revision ?? 0)) {
      // After a write without an answer, the new value may be the one in the field.
      const isSame = this.text !== undefined && this.text === editableText(now.value);
      if (isSame || !(this.hasTyped || this.#isRestored)) this.#take(now);
      else this.#tell("Changed by another client. The history has the new value.");
    } else if (now.revision === before?.revision && now.isReserved !== this.#isReserved) {
      // A member that was behind has taken the key for that of a lock.
      this.#isReserved &&= now.isReserved;
      this.#changed();
    }
  }

  /** Replaces the revision `shown` by a value, or deletes it. The field keeps its text. */
  async #write(shown: StoredValue | undefined, value: Uint8Array | undefined): Promise<void> {
    this.#isWriting = true;
    this.#tell(value === undefined ? "Deleting…" : "Saving…");
    const outcome = await replaceKey(this.key, shown, value);
    this.#isWriting = false;
    if ("failure" in outcome) {
      this.#failure = outcome.failure;
      return this.#tell(outcome.failure);
    }
    const { isWritten, now } = outcome.result;
    this.#failure = undefined;
    // An earlier save without an answer may have stored the same bytes.
    const isStored = value !== undefined && now !== undefined && `${now.value}` === `${value}`;
    if (!isWritten && !isStored) return this.#refuse(shown, now, value === undefined);
    this.stored = now;
    if (value === undefined) return this.#tell(`Deleted. ${this.#undoOf(shown)}`);
    this.base = value;
    this.#isRestored = false;
    this.#tell(SAVED);
  }

  /** Shows the revision that has prevented a write, so that a second try replaces that one. */
  #refuse(shown: StoredValue | undefined, now: StoredValue | undefined, isDeletion: boolean): void {
    if (now !== undefined && !this.hasTyped && !this.#isRestored) this.#take(now);
    else if (now !== undefined && this.text !== undefined) this.base = now.value;
    this.stored = now;
    this.#isReserved ||= now?.isReserved === true;
    const cause = now === undefined ? "the key is gone" : "the key has changed meanwhile";
    const remedy = now === undefined ? this.#undoOf(shown) : "Check its history and try again.";
    const outcome = `Not ${isDeletion ? "deleted" : "saved"}, because ${cause}.`;
    this.#tell(this.#isReserved ? outcome : `${outcome} ${remedy}`);
  }

  /** A program that has stored JSON would get a string, or an error, from any other text. */
  async #mayStore(text: string | undefined): Promise<boolean> {
    const before = editableText(this.stored?.value ?? this.base);
    if (text === undefined || isJson(text) || !isJson(before ?? "")) return true;
    return await confirms({
      title: "Save a text that isn't JSON?",
      text: `${jsonMistakeIn(text)} The stored value is JSON, and programs may depend on that.`,
      no: "Keep editing",
      yes: "Save anyway",
    });
  }

  async #mayDelete(): Promise<boolean> {
    if (!this.#isReserved) return true;
    return await confirms({
      title: "Take the lock away?",
      text:
        `A lock or a job uses ${this.label}. Without this key, a holder loses its lock and a ` +
        "waiter its place. Another process may begin while the holder is still working.",
      no: "Leave it",
      yes: "Take it away",
    });
  }

  /** A lease may have ended, and a deletion without an answer may have been carried out. */
  #whyGone({ lease }: StoredValue): string {
    const isByOther = lease === undefined && this.#failure === undefined;
    return isByOther ? "Deleted by another client." : "The key is gone.";
  }

  #undoOf(gone: StoredValue | undefined): string {
    if (this.#isReserved) return "";
    return `Save writes it again${gone?.lease === undefined ? "" : ", without a lease"}.`;
  }

  #take(stored: StoredValue | undefined): void {
    this.stored = stored;
    this.#isReserved = stored?.isReserved === true;
    this.#isRestored = false;
    this.#fill(stored?.value ?? NOTHING);
    this.#tell("");
  }

  #fill(value: Uint8Array): void {
    this.base = value;
    this.text = editableText(value);
  }

  #tell(note: string): void {
    this.#note = note.trim();
    this.#changed();
  }
}
