/** Public API of `@holdfast/server`. */

export type { StatusPage, StorePage } from "holdfast/internal";
export { openServer, type ServerOptions } from "./open-server.ts";
export { type HoldfastServer, type ServeOptions, serve } from "./serve.ts";
