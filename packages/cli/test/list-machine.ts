/** A machine for `holdfast serve --machine`. It imports nothing, so that servers start quickly. */

interface State {
  readonly list: number[];
}

export const lists = {
  state: (): State => ({ list: [] }),
  commands: { append: ({ list }: State, value: number): number => list.push(value) },
  queries: { all: ({ list }: State): number[] => list },
};
