/** Validators take the current user from an `AsyncLocalStorage`, while several users call. */

import { AsyncLocalStorage } from "node:async_hooks";
import { machine, open } from "holdfast";

const user = new AsyncLocalStorage<string>();
const sign = (text: unknown) => ({ value: `${text} by ${user.getStore() ?? "system"}` });
const board = machine({
  state: () => [] as unknown[],
  inputs: {
    note: { "~standard": { validate: sign } },
    echo: { "~standard": { validate: (text: unknown) => Promise.resolve(text).then(sign) } },
  },
  commands: { note: (notes, text) => notes.push(text) },
  queries: { all: (notes) => notes, echo: (_notes, text) => text },
});

const member = await open({ dir: "board", machine: board });

async function visit(name: string): Promise<unknown> {
  await member.do.note(`${name}'s note`);
  const asked = await member.ask.echo(`${name}'s query`);
  for await (const watched of member.watch.echo(`${name}'s watch`)) return `${asked}, ${watched}`;
}

const visits = ["ann", "bob", "cy"].map((name) => user.run(name, visit, name));
console.log((await Promise.all([...visits, visit("no one")])).join("\n"));
console.log((await member.ask.all()).join("\n"));
await member.close();
