/**
 * A random token at the start of every path, which closes a port to those who lack its address.
 *
 * A cookie would not do, because browsers send the cookies of a host to all of its ports, which
 * other users may listen on.
 */

import { randomBytes, timingSafeEqual } from "node:crypto";
import { RpcError } from "../service/rpc-error.ts";
import { type Route, type Routes, routeFor, withoutBody } from "./routes.ts";

const TOKEN_BYTES = 16;

export class PathToken {
  /** What every path begins with: a slash and the token. */
  readonly prefix: string = `/${randomBytes(TOKEN_BYTES).toString("hex")}`;

  /** Like `routeFor`, for the path after the token. Throws `RpcError`, with 403 if it is absent. */
  routeFor(routes: Routes, method: string, url: string): Route {
    const given = Buffer.from(url.slice(0, this.prefix.length));
    const expected = Buffer.from(this.prefix);
    if (given.length !== expected.length || !timingSafeEqual(given, expected)) {
      throw new RpcError(
        "permission-denied",
        "Use the whole address that holdfast page has printed, which is new at each start",
      );
    }
    const rest = url.slice(this.prefix.length);
    // The page names its files relative to its own address, which must end with a slash for that.
    if (!rest.startsWith("/")) return withoutBody(307, { location: `${this.prefix}/` });
    // A script may append a path with its slash to the printed address, which ends with one.
    return routeFor(routes, method, rest.replace(/^\/+/, "/"));
  }
}
