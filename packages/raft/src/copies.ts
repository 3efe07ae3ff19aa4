/**
 * Lets `instanceof` hold between copies of Holdfast in one process. Bundlers that split a program
 * by route load several, and so do dependencies that ask for different versions.
 */

const isOwnInstance = Function.prototype[Symbol.hasInstance];

/**
 * Makes each class accept the instances of its namesakes in other copies. The names are the keys,
 * which survive minifiers, and must stay the same in all releases.
 */
export function shareClasses(
  classes: Readonly<Record<string, { readonly prototype: object }>>,
): void {
  for (const [name, shared] of Object.entries(classes)) {
    const mark = Symbol.for(`holdfast.${name.toLowerCase()}`);
    Object.defineProperty(shared.prototype, mark, { value: true });
    Object.defineProperty(shared, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        // Subclasses inherit this method, and must not accept all instances of their parent.
        if (this !== shared) return isOwnInstance.call(this, value);
        return typeof value === "object" && value !== null && mark in value;
      },
    });
  }
}
