/** A web application whose list is the same in every process. */

import Fastify from "fastify";
import { fromEnv, machine, share } from "holdfast";

const todos = machine({
  state: () => [] as { id: number; text: string }[],
  commands: {
    add(list, text: string, at) {
      const todo = { id: at.index, text };
      list.push(todo);
      return todo;
    },
  },
  queries: { all: (list) => list },
});
const cluster = await share({ ...fromEnv(), machine: todos });
const app = Fastify();
app.post<{ Body: { text: string } }>("/todos", ({ body }) => cluster.do.add(body.text));
app.get("/todos", () => cluster.ask.all());
console.log(await app.listen({ port: Number(process.env["PORT"] ?? 3000) }));
