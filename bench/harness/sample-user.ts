/** The record of which the large states in the benchmarks consist. */

export function userOf(nth: number): object {
  return {
    name: `name of ${nth}`,
    email: `user-${nth}@example.com`,
    age: nth % 90,
    isActive: nth % 3 === 0,
    score: nth / 8,
    tags: ["new", `group ${nth % 10}`],
  };
}
