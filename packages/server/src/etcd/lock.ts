/** The service Lock, for clients that don't run the recipe themselves. */

import { type Method, unary } from "../rpc/method.ts";
import type { KvService } from "../service/kv-service.ts";
import { LOCK_REQUEST, LOCK_RESPONSE, UNLOCK_REQUEST } from "./lock-messages.ts";
import { LockQueue } from "./lock-queue.ts";
import { HEADER_RESPONSE } from "./maintenance-messages.ts";

const NO_VALUE = new Uint8Array(0);

export function lockMethods(service: KvService): Method[] {
  return [
    unary({
      name: "v3lockpb.Lock/Lock",
      paths: ["lock/lock"],
      access: "user",
      request: LOCK_REQUEST,
      response: LOCK_RESPONSE,
      isEndless: true,
      async answer({ name, lease }, call) {
        const { header, leader } = await new LockQueue(service, name, call).acquire(
          lease,
          NO_VALUE,
        );
        return { header, key: leader.key };
      },
    }),
    unary({
      name: "v3lockpb.Lock/Unlock",
      paths: ["lock/unlock"],
      access: "user",
      request: UNLOCK_REQUEST,
      response: HEADER_RESPONSE,
      answer: ({ key }, call) => service.execute({ kind: "delete-range", key }, call),
    }),
  ];
}
