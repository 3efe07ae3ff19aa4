/** The message of the one method that etcd doesn't have. */

import { INT64, Message, single } from "@holdfast/kv";

export const SKIP_REQUEST: Message<{ readonly revision: number }> = new Message("SkipRequest", {
  revision: single(1, "revision", INT64),
});
