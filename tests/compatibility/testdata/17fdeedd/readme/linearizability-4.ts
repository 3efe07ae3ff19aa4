/** From packages/linearizability/README.md. */

import { check, exportHistory, History, importHistory, register } from "@holdfast/linearizability";

const model = register();
const history = History.of(model);
history.ok(history.invoke("alice", { kind: "write", value: 1 }), null);

const text = exportHistory(model.name, history);
console.log(check(model, importHistory(model, text)).verdict); // linearizable
