/** Requests that never pause, on connections that stay open, as a load balancer sends them. */

import { Agent, get } from "node:http";
import { text } from "node:stream/consumers";
import { sleep } from "@holdfast/testkit";

export interface TrafficReport {
  readonly answered: number;
  /** Each request that has failed, or has got another status than 200. */
  readonly failures: readonly string[];
}

const CONNECTIONS = 16;
const BACKOFF_MS = 100;
/**
 * If the primary of `node:cluster` lacks CPU time, it may hand a connection to a worker that has
 * already exited. It then keeps that connection open for good, which would hang the suite.
 */
const SILENCE_MS_MAX = 60_000;

/** Sends requests to `url` for as long as `work` lasts. */
export async function underTraffic(url: string, work: () => Promise<void>): Promise<TrafficReport> {
  const failures: string[] = [];
  let [answered, isOver] = [0, false];
  const keepAsking = async (): Promise<void> => {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    while (!isOver) {
      const failure = await ask(url, agent);
      if (failure === undefined) answered++;
      else await sleep(BACKOFF_MS).then(() => failures.push(failure));
    }
    agent.destroy();
  };
  const callers = Array.from({ length: CONNECTIONS }, keepAsking);
  try {
    await work();
  } finally {
    isOver = true;
    await Promise.all(callers);
  }
  return { answered, failures };
}

/** Resolves with the failure, if there is one. */
function ask(url: string, agent: Agent): Promise<string | undefined> {
  return new Promise((resolve) => {
    const request = get(url, { agent }, (response) => {
      const { statusCode } = response;
      const judge = (body: string) => (statusCode === 200 ? undefined : `${statusCode} ${body}`);
      resolve(text(response).then(judge, String));
    });
    request.setTimeout(SILENCE_MS_MAX, () => request.destroy(new Error("No response in time")));
    request.on("error", (error: NodeJS.ErrnoException) => {
      // HTTP lets a server close an idle connection while a request is on its way. Load balancers
      // repeat such a request on a new connection.
      const hasCrossed = request.reusedSocket && error.code === "ECONNRESET";
      resolve(hasCrossed ? ask(url, agent) : String(error));
    });
  });
}
