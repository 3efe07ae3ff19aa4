/** The HTTP routes: for visits, for a report on demand, and for health checks. */

import {
  Body,
  Controller,
  Get,
  Inject,
  Post,
  ServiceUnavailableException,
  ValidationPipe,
} from "@nestjs/common";
import { CLUSTER, type Visits } from "./cluster.module";
import { ReportsService } from "./reports.service";
import { VisitDto } from "./visits";

@Controller()
export class AppController {
  constructor(
    @Inject(CLUSTER) private readonly cluster: Visits,
    private readonly reports: ReportsService,
  ) {}

  @Post("visits")
  async add(
    @Body(new ValidationPipe({ whitelist: true, transform: true })) visit: VisitDto,
  ): Promise<{ total: number }> {
    // A command takes plain data, and the pipe has made an instance of the class.
    return { total: await this.cluster.do.add({ ...visit }) };
  }

  @Post("reports")
  report(): Promise<void> {
    return this.reports.sendNow();
  }

  /** This is a readiness check. A restart doesn't help a member that waits for the others. */
  @Get("health")
  health(): string {
    const { trouble } = this.cluster.status();
    if (trouble !== undefined) throw new ServiceUnavailableException("not ready");
    return "ready";
  }
}
