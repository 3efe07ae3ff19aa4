/** One process at a time posts the number of visits to `REPORT_URL`, whenever it changes. */

import { Inject, Injectable, Logger, type OnApplicationBootstrap } from "@nestjs/common";
import type { Lease } from "holdfast";
import { CLUSTER, type Visits } from "./cluster.module.js";

@Injectable()
export class ReporterService implements OnApplicationBootstrap {
  constructor(@Inject(CLUSTER) private readonly cluster: Visits) {}

  onApplicationBootstrap(): void {
    const url = process.env.REPORT_URL;
    if (url === undefined) return;
    // It resolves only on `close`, so awaiting it would keep the application from starting.
    this.cluster
      .lead("reporter", (term) => this.report(url, term), { retryMs: 1000 })
      .catch((error) => Logger.error(error));
  }

  private async report(url: string, { signal }: Lease): Promise<void> {
    for await (const total of this.cluster.with({ signal }).watch.total()) {
      const response = await fetch(url, { method: "POST", body: `${total}`, signal });
      await response.body?.cancel();
      if (!response.ok) throw new Error(`The report was answered with ${response.status}`);
    }
  }
}
