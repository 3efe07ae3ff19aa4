/** Shows the draft of the open key, and passes on what the user does with it. */

import { hexDump } from "./bytes.ts";
import { byId, setDisabled, setText } from "./dom.ts";
import { KeyDraft } from "./key-draft.ts";
import { KeyHistory } from "./key-history.ts";
import { onRecovery } from "./staleness.ts";
import { counted, formatCount } from "./words.ts";

const editor = byId("key", HTMLElement);
const name = byId("key-name", HTMLElement);
const field = byId("value", HTMLTextAreaElement);
const saveButton = byId("save", HTMLButtonElement);
const deleteButton = byId("delete", HTMLButtonElement);
const message = byId("key-message", HTMLElement);
const facts = byId("key-facts", HTMLElement);

export class KeyEditor {
  readonly #changed: () => void;
  readonly #history = new KeyHistory((revision) => {
    const draft = this.#draft;
    void draft?.restore(revision, () => draft === this.#draft);
  });
  #draft: KeyDraft | undefined;

  /** `changed` is called after a key may have been written or deleted. */
  constructor(changed: () => void) {
    this.#changed = changed;
    field.addEventListener("input", () => {
      if (this.#draft !== undefined) this.#draft.text = field.value;
      this.#show();
    });
    saveButton.addEventListener("click", () => void this.save());
    deleteButton.addEventListener("click", () => void this.#after(this.#draft?.delete()));
    onRecovery(() => this.#draft?.forgetFailure());
    addEventListener("beforeunload", (event) => {
      if (this.#draft?.hasTyped) event.preventDefault();
    });
  }

  /** Begins to load a key. Resolves with false if the user keeps editing the open one instead. */
  async open(key: string): Promise<boolean> {
    if (this.#draft !== undefined && !(await this.#draft.mayDiscard())) return false;
    this.#draft = new KeyDraft(key, () => this.#show());
    this.#show();
    void this.#draft.refresh();
    void this.#history.open(key);
    return true;
  }

  /** Shows changes by others. Keeps what the user has typed. */
  async refresh(): Promise<void> {
    await Promise.all([this.#draft?.refresh(), this.#history.refresh()]);
  }

  async save(): Promise<void> {
    await this.#after(this.#draft?.save());
  }

  async #after(write: Promise<void> | undefined): Promise<void> {
    await write;
    this.#changed();
    await this.#history.refresh();
  }

  #show(): void {
    const draft = this.#draft;
    if (draft === undefined) return;
    editor.classList.remove("absent");
    setText(name, draft.label);
    setText(facts, factsOf(draft));
    setText(message, draft.message);
    const text = draft.text ?? hexDump(draft.base);
    if (field.value !== text) field.value = text;
    field.disabled = !draft.isLoaded;
    field.readOnly = !draft.isEditable;
    setDisabled(saveButton, !draft.canSave);
    saveButton.classList.toggle("main", draft.canSave);
    setDisabled(deleteButton, !draft.canDelete);
  }
}

function factsOf({ isLoaded, stored }: KeyDraft): string {
  if (stored === undefined) return isLoaded ? "not stored" : "loading";
  const size = counted(stored.value.length, "byte", "bytes");
  const lease =
    stored.lease === undefined ? "" : `, expires with lease ${stored.lease.toString(16)}`;
  return `version ${formatCount(stored.version)}, ${size}${lease}`;
}
