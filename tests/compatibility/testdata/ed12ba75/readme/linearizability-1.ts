/** From packages/linearizability/README.md. */

import { check, History, keyValue } from "@holdfast/linearizability";

const model = keyValue();
const history = History.of(model);

const put = history.invoke("alice", { kind: "put", key: "x", value: 1 });
const early = history.invoke("bob", { kind: "get", key: "x" }); // overlaps alice's put
history.ok(early, 1); // bob already sees the new value
const late = history.invoke("carol", { kind: "get", key: "x" });
history.ok(late, null); // carol reads after bob, but sees the old one
history.unknown(put); // alice's connection broke

const result = check(model, history);
console.log(result.verdict);
if (result.verdict === "not-linearizable") console.log(result.counterexample.text);
