/** A server that is a cluster of one, and calls of its HTTP API. */
import assert from "node:assert/strict";
import { openServer } from "@holdfast/server";
/** Resolves when the server answers reads. */
export async function startServer(dir, everyEntries = 0, snapshot = {}) {
    const any = "127.0.0.1:0";
    const options = { id: 1, dir, listen: any, peers: { 1: "127.0.0.1:10901" }, client: any };
    const server = await openServer({ ...options, snapshot: { everyEntries, ...snapshot } });
    await post(server, "kv/range", { key: btoa("any") });
    return server;
}
/** Resolves with the answer, without its header. */
export async function post({ address }, path, body, token) {
    const headers = token === undefined ? {} : { authorization: token };
    const request = { method: "POST", headers, body: JSON.stringify(body) };
    const response = await fetch(`http://${address}/v3/${path}`, request);
    const { header: _, ...answer } = (await response.json());
    assert(response.status < 500, JSON.stringify(answer));
    return answer;
}
/** Resolves with a token, if the user gets one. The default is the user's first password. */
export async function signIn(server, name, password = `${name}'s pässword`) {
    const { token } = await post(server, "auth/authenticate", { name, password });
    return token;
}
