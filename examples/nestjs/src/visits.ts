/** The state that all processes share: the number of guests who have come to an event. */

import { IsInt, Min } from "class-validator";
import { machine, Refused } from "holdfast";

const CAPACITY = 5000;

export class VisitDto {
  @IsInt()
  @Min(1)
  guests: number;
}

export const visits = machine({
  state: () => ({ total: 0 }),
  commands: {
    add(state, { guests }: VisitDto) {
      const left = CAPACITY - state.total;
      if (guests > left) throw new Refused(`Only ${left} places are left`);
      state.total += guests;
      return state.total;
    },
  },
  queries: { total: (state) => state.total },
});
