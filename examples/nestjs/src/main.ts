/** A NestJS application whose processes are the members of a cluster. */

import "reflect-metadata";
import { Module } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { ClusterModule } from "./cluster.module.js";
import { ReporterService } from "./reporter.service.js";
import { VisitsController } from "./visits.controller.js";

@Module({ imports: [ClusterModule], controllers: [VisitsController], providers: [ReporterService] })
class AppModule {}

const app = await NestFactory.create(AppModule);
// Without this, SIGTERM would end the process before the member has handed over.
app.enableShutdownHooks();
await app.listen(process.env.PORT ?? 3000);
