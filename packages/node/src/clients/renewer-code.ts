/**
 * Tells the lease thread how to load `lease-thread/renewer.ts`. A bundler would leave that file
 * behind, so the package replaces this module with one that has the code in a string.
 */

/** The body of an async function that returns the module. It may use `require` and `load`. */
export function renewerCode(): string {
  const url = new URL("../lease-thread/renewer.js", import.meta.url);
  return `return await load(${JSON.stringify(url.href)});`;
}
