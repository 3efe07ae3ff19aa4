/** Public API of `@holdfast/server`. */

export type { StatusPage } from "./http/status-page.ts";
export type { StorePage } from "./http/store-page.ts";
export { openServer, type ServerOptions } from "./open-server.ts";
export { type HoldfastServer, type ServeOptions, serve } from "./serve.ts";
