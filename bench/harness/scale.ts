/** `--scale` makes a long benchmark smaller, to try it out. Its figures then mean little. */

const SCALE = Number(process.env["SCALE"] ?? 1);

export function scaled(count: number): number {
  return Math.ceil(count * SCALE);
}
