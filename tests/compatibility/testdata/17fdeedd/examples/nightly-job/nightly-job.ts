/** A job that runs once, whichever members are alive. For a demonstration, each second. */

import { fromEnv, open } from "holdfast";

const cluster = await open(fromEnv());
const name = () => `backup ${new Date().toISOString().slice(0, 19)}`;
setInterval(() => cluster.once(name(), () => console.log("done")).catch(console.error), 1000);
