/** The asynchronous contexts of Node, such as those of `AsyncLocalStorage`. */

import { AsyncResource } from "node:async_hooks";
import { type Contexts, contextsOf } from "@holdfast/library";

export const contexts: Contexts = contextsOf(AsyncResource);
