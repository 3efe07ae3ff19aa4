/** The list of keys, and the search field above it, which also names new keys. */

import { fromBase64, keyLabel, toBase64, toBytes } from "./bytes.ts";
import { byId, make, setAttribute, setText } from "./dom.ts";
import { type KeyPage, listKeys, TEST_PREFIX } from "./kv-client.ts";
import { markFresh, markStale } from "./staleness.ts";
import { counted, formatCount } from "./words.ts";

const search = byId("search", HTMLInputElement);
const list = byId("keys", HTMLElement);
const total = byId("key-count", HTMLElement);
const noKey = byId("no-key", HTMLElement);
const testHint = hintOf(`The write test's keys aren't counted. Type ${TEST_PREFIX} to see them.`);

export class KeyList {
  readonly #open: (key: string) => Promise<boolean>;
  readonly #hasTestKeys: () => boolean;
  #page: KeyPage | undefined;
  /** In base64, like all keys here. */
  #current: string | undefined;
  /** No key was chosen yet, so the next list opens its first one. */
  #opensFirst = true;
  /** Number of the latest request. Answers to earlier ones are dropped. */
  #asked = 0;

  /** `open` is called with a key that the user chose, and resolves with whether it has opened. */
  constructor(open: (key: string) => Promise<boolean>, hasTestKeys: () => boolean) {
    this.#hasTestKeys = hasTestKeys;
    this.#open = open;
    const body = JSON.stringify({ key: btoa("foo"), value: btoa("bar") });
    const url = new URL("v3/kv/put", location.href);
    setText(byId("example", HTMLElement), `curl ${url} \\\n  -d '${body}'`);
    search.addEventListener("input", () => void this.refresh());
    search.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" || event.isComposing || search.value === "") return;
      // If a question opens, this press must not answer it.
      event.preventDefault();
      void this.select(toBase64(toBytes(search.value)));
    });
    list.addEventListener("click", ({ target }) => {
      const key = target instanceof Element && target.closest("button")?.dataset["key"];
      if (key) void this.select(key);
    });
  }

  /** Loads the keys that start with the text in the search field. */
  async refresh(): Promise<void> {
    this.#asked += 1;
    const asked = this.#asked;
    const outcome = await listKeys(toBytes(search.value));
    if (asked !== this.#asked) return;
    if ("failure" in outcome) return markStale();
    markFresh();
    this.#page = outcome.result;
    const [first] = outcome.result.keys;
    this.#show();
    if (this.#opensFirst && first !== undefined) await this.select(first);
  }

  /** Opens a key, and marks it. */
  async select(key: string): Promise<void> {
    this.#opensFirst = false;
    if (!(await this.#open(key))) return;
    this.#current = key;
    this.#show();
  }

  /** The next refresh opens the first key. */
  deselect(): void {
    this.#opensFirst = true;
  }

  #show(): void {
    const { keys = [], count = 0, hasUncounted = false } = this.#page ?? {};
    const over = hasUncounted ? "Over " : "";
    setText(total, `${over.toLowerCase()}${counted(count, "key", "keys")}`);
    const typed = toBase64(toBytes(search.value));
    // The typed name itself would be the first of its range.
    const isNew = typed !== "" && keys[0] !== typed;
    const known = new Map([...list.children].map((item) => [item.getAttribute("data-item"), item]));
    const item = (key: string, note: string): Element =>
      known.get(`${key} ${note}`) ?? itemOf(key, note);
    const items = keys.map((key) => item(key, ""));
    if (isNew) items.unshift(item(typed, "new"));
    noKey.classList.toggle("absent", items.length > 0 || this.#current !== undefined);
    const rest = count - keys.length;
    if (rest > 0) items.push(hintOf(`${over}${formatCount(rest)} more. Search to see them.`));
    if (isNew && keys.length === 0) items.push(hintOf("No key begins with this text."));
    if (items.length === 0)
      items.push(hintOf("No keys yet. Type a name above to write the first."));
    if (typed === "" && this.#hasTestKeys()) items.push(testHint);
    setItems(items);
    for (const button of list.querySelectorAll("button")) {
      setAttribute(button, "aria-current", String(button.dataset["key"] === this.#current));
    }
  }
}

/** Changes the list only if it differs, and keeps the focus. */
function setItems(items: readonly Element[]): void {
  const { children } = list;
  if (items.length === children.length && items.every((one, k) => one === children[k])) return;
  const focused = document.activeElement;
  list.replaceChildren(...items);
  if (focused instanceof HTMLElement && list.contains(focused)) focused.focus();
}

function hintOf(text: string): Element {
  return make("li", { class: "soft hint" }, text);
}

function itemOf(key: string, note: string): Element {
  const label = keyLabel(fromBase64(key));
  const name = make("span", { title: label }, label);
  const button = make("button", { "data-key": key }, name);
  if (note !== "") button.append(make("span", { class: "soft" }, note));
  return make("li", { "data-item": `${key} ${note}` }, button);
}
