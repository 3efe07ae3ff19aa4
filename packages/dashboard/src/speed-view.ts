/** The numbers above the two charts, and the button of the write test. */

import { byId, setDisabled, setText } from "./dom.ts";
import { clusterTime, type PageState } from "./state.ts";
import { formatClock, formatMs } from "./words.ts";

const rate = byId("rate", HTMLElement);
const half = byId("half", HTMLElement);
const most = byId("most", HTMLElement);
const testButton = byId("test", HTMLButtonElement);

export function showSpeed(state: PageState): void {
  const { cluster, pointedSecond, isSilent } = state;
  if (cluster === undefined) return;
  const second = pointedSecond ?? Math.floor(clusterTime(state, performance.now()) / 1000) - 1;
  // The newest complete second may still be on its way.
  const one = cluster.seconds.findLast((known) =>
    pointedSecond === undefined ? known.second >= second - 1 : known.second === second,
  );
  const when = pointedSecond === undefined ? "" : ` at ${formatClock(pointedSecond * 1000)}`;
  const isUnknown = isSilent && pointedSecond === undefined;
  const { halfMs = null, mostMs = null } = isUnknown ? {} : (one ?? {});
  const none = isUnknown ? "–" : "no write ended";
  setText(rate, isUnknown ? "–" : `${one?.count ?? 0}${when}`);
  setText(half, halfMs === null ? none : `half in ${formatMs(halfMs)}`);
  setText(most, mostMs === null ? "" : `99 % in ${formatMs(mostMs)}`);
  setText(testButton, cluster.test?.isRunning ? "Stop test" : "Start test");
  setDisabled(testButton, isSilent);
}
