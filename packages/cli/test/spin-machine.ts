/** A counter for `holdfast serve --machine`, with a command that blocks its process. */

interface State {
  total: number;
}

export const counter = {
  state: (): State => ({ total: 0 }),
  commands: {
    add: (state: State, n: number): number => (state.total += n),
    // It waits instead, to spare the CPU.
    spin: (_state: State, ms: number): string =>
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
  },
  queries: { total: ({ total }: State): number => total },
};
