/** A job on a schedule, whichever workers are alive. Each second here; "0 3 * * *" is nightly. */

import { Cron } from "croner";
import { fromEnv, share } from "holdfast";

const cluster = await share(fromEnv());
cluster.schedule("backup", new Cron("* * * * * *"), ({ dueAt }) => console.log(dueAt));
