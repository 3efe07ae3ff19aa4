/** The table of all methods of etcd's API. */

import type { Method } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { kvMethods } from "./kv.ts";
import { leaseMethods } from "./lease.ts";
import { maintenanceMethods } from "./maintenance.ts";
import { watchMethod } from "./watch.ts";

export function etcdMethods(service: KvService): readonly Method[] {
  return [
    ...kvMethods(service),

    watchMethod(service),

    ...leaseMethods(service),

    ...maintenanceMethods(service),
  ];
}
