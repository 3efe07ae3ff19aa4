/** The messages of gRPC's own health service, with the names and numbers of its health.proto. */

import { enumeration, Message, STRING, single } from "@holdfast/kv";

export type Serving = "unknown" | "serving" | "not-serving" | "service-unknown";

export const HEALTH_REQUEST: Message<{ readonly service: string }> = new Message(
  "HealthCheckRequest",
  { service: single(1, "service", STRING) },
);

const SERVING = enumeration<Serving>(
  "ServingStatus",
  { unknown: 0, serving: 1, "not-serving": 2, "service-unknown": 3 },
  "unknown",
);

export const HEALTH_RESPONSE: Message<{ readonly status: Serving }> = new Message(
  "HealthCheckResponse",
  { status: single(1, "status", SERVING) },
);
