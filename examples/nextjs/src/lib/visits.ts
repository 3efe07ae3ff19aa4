/** The state that all processes share. */

import { machine } from "holdfast";

export const visits = machine({
  state: () => ({ total: 0 }),
  commands: { add: (state) => ++state.total },
  queries: { total: (state) => state.total },
});
