/** Builds elements, and changes them only where something differs. All text is text, never HTML. */

import { visible } from "./bytes.ts";

type Attributes = Readonly<Record<string, string>>;

/** Finds an element of `index.html`. Throws if it's missing or of another type. */
export function byId<E extends Element>(id: string, type: new () => E): E {
  const found = document.getElementById(id);
  if (found instanceof type) return found;
  throw new Error(`index.html has no ${type.name} with the id ${id}`);
}

/** Creates an element. Strings become text. */
export function make<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Attributes = {},
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children.map((child) => (typeof child === "string" ? visible(child) : child)));
  return element;
}

export function setText(element: Element, text: string): void {
  const shown = visible(text);
  if (element.textContent !== shown) element.textContent = shown;
}

export function setAttribute(element: Element, name: string, value: string): void {
  if (element.getAttribute(name) !== value) element.setAttribute(name, value);
}

/** Sets a CSS variable, which the content policy allows and a `style` attribute isn't. */
export function setVariable(element: HTMLElement, name: string, value: string): void {
  if (element.style.getPropertyValue(name) !== value) element.style.setProperty(name, value);
}

export function setDisabled(button: HTMLButtonElement, isDisabled: boolean): void {
  if (button.disabled !== isDisabled) button.disabled = isDisabled;
}

/** Replaces only those children that differ, so that the others keep the focus. */
export function setChildren(parent: Element, children: readonly Element[]): void {
  for (const [k, child] of children.entries()) {
    const old = parent.children[k];
    if (old === undefined) parent.append(child);
    else if (!old.isEqualNode(child)) old.replaceWith(child);
  }
  while (parent.children.length > children.length) parent.lastElementChild?.remove();
}
