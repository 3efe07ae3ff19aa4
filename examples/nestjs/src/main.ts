/** A NestJS application whose processes share a cluster. */

import type { ServerResponse } from "node:http";
import { NestFactory } from "@nestjs/core";
import { AppModule } from "./app.module";

async function bootstrap(): Promise<void> {
  const app = await NestFactory.create(AppModule);
  // Without this, SIGTERM would end the process before the member has handed over.
  app.enableShutdownHooks();
  // Without this, a client that keeps using its connection would prevent the shutdown.
  app.use((_request: unknown, response: ServerResponse, next: () => void) => {
    if (!app.getHttpServer().listening) response.setHeader("connection", "close");
    next();
  });
  await app.listen(process.env.PORT ?? 3000, process.env.HOST ?? "0.0.0.0");
}

void bootstrap();
