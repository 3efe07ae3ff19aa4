/** Finds promises where the code of a machine must return a value. */

/** Also ignores the promise's rejection, which would otherwise end the process. */
export function isPromise(value: unknown): boolean {
  const isThenable =
    typeof value === "object" &&
    value !== null &&
    "then" in value &&
    typeof value.then === "function";
  if (isThenable) Promise.resolve(value).catch(() => {});
  return isThenable;
}
