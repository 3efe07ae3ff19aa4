/** Counts visits. */

import { Controller, Inject, Post } from "@nestjs/common";
import { CLUSTER, type Visits } from "./cluster.module.js";

@Controller("visits")
export class VisitsController {
  constructor(@Inject(CLUSTER) private readonly cluster: Visits) {}

  @Post()
  async add(): Promise<{ total: number }> {
    return { total: await this.cluster.do.add() };
  }
}
