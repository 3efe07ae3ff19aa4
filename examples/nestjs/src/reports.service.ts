/** Reports the number of guests once a minute, in only one of the processes. */

import {
  Inject,
  Injectable,
  Logger,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
} from "@nestjs/common";
import { CLUSTER, type Visits } from "./cluster.module";

@Injectable()
export class ReportsService implements OnApplicationBootstrap, OnModuleDestroy {
  private readonly logger = new Logger(ReportsService.name);
  private readonly stop = new AbortController();

  constructor(@Inject(CLUSTER) private readonly cluster: Visits) {}

  onApplicationBootstrap(): void {
    const { signal } = this.stop;
    this.cluster.schedule("report", { everyMs: 60_000 }, ({ dueAt }) => this.send(dueAt), {
      signal,
    });
  }

  /** Ends the schedule in the first hook of a shutdown, before a database would be closed. */
  onModuleDestroy(): void {
    this.stop.abort();
  }

  /** A scheduled run holds the lock with the name of its schedule, so reports don't overlap. */
  sendNow(): Promise<void> {
    return this.cluster.lock("report", () => this.send(new Date()));
  }

  async send(date: Date): Promise<void> {
    this.logger.log(`${await this.cluster.ask.total()} guests by ${date.toISOString()}`);
  }
}
