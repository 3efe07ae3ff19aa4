/** The parts of the application. */

import { Module } from "@nestjs/common";
import { APP_FILTER } from "@nestjs/core";
import { AppController } from "./app.controller";
import { ClusterModule } from "./cluster.module";
import { ClusterErrorFilter } from "./cluster-error.filter";
import { ReportsService } from "./reports.service";

@Module({
  imports: [ClusterModule],
  controllers: [AppController],
  providers: [ReportsService, { provide: APP_FILTER, useClass: ClusterErrorFilter }],
})
export class AppModule {}
