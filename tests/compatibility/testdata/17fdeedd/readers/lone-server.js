/** A server that is a cluster of one, and calls of its HTTP API. */
import assert from "node:assert/strict";
import { openServer } from "@holdfast/server";
/** Resolves when the server answers reads. */
export async function startServer(dir, everyEntries = 0) {
    const any = "127.0.0.1:0";
    const options = { id: 1, dir, listen: any, peers: { 1: "127.0.0.1:10901" }, client: any };
    const server = await openServer({ ...options, snapshot: { everyEntries } });
    await post(server, "kv/range", { key: btoa("any") });
    return server;
}
/** Resolves with the answer, without its header. */
export async function post({ address }, path, body) {
    const request = { method: "POST", body: JSON.stringify(body) };
    const response = await fetch(`http://${address}/v3/${path}`, request);
    const { header: _, ...answer } = (await response.json());
    assert(response.status < 500, JSON.stringify(answer));
    return answer;
}
