/** Tests are skipped where the machine lacks what they need. In CI it must lack nothing. */

/** One line with each reason and how often it was given. */
export function describeSkips(skips: readonly string[]): string {
  const described = [...new Set(skips)].map((reason) => {
    const count = skips.filter((other) => other === reason).length;
    return `${reason.replace(/\s+/g, " ").trim()} (${count} ${count === 1 ? "test" : "tests"})`;
  });
  return described.join("; ");
}

/** Says why the skips fail a run in CI. `HOLDFAST_TEST_MAY_SKIP` is one accepted reason. */
export function skipFault(skips: readonly string[], env: NodeJS.ProcessEnv): string | undefined {
  const refused = skips.filter((reason) => reason !== env["HOLDFAST_TEST_MAY_SKIP"]);
  if (env["CI"] !== "true" || refused.length === 0) return undefined;
  return `CI may skip nothing: ${describeSkips(refused)}`;
}
