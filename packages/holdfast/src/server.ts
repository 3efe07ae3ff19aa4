/** The entry `holdfast/server`: etcd's API, health, metrics and the live page. */

export type { StatusPage, StorePage } from "@holdfast/node";
export {
  type HoldfastServer,
  openServer,
  type ServeOptions,
  type ServerOptions,
  serve,
} from "@holdfast/server";
