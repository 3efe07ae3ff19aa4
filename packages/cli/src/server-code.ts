/**
 * All that the commands use of the server and the page. Most commands need none of it, so load this
 * module with `import()`. There is only one such module, as each would add files to the package.
 */

export {
  fetchStatus,
  hasHungUp,
  NEEDS_AUTH,
  openServerInternally,
  PageServer,
  SERVER_VERSION,
} from "@holdfast/server";
export { Endpoint } from "./import/endpoint.ts";
export { Import } from "./import/import-keys.ts";
