/** A job on a schedule, whichever members are alive. Each second here; "0 3 * * *" is nightly. */

import { Cron } from "croner";
import { fromEnv, open } from "holdfast";

const cluster = await open(fromEnv());
cluster.schedule("backup", new Cron("* * * * * *"), ({ dueAt }) => console.log(dueAt));
