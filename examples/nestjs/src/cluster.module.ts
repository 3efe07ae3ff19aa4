/** Opens the cluster before the application starts, and closes it after the last request. */

import { Inject, Logger, Module, type OnApplicationShutdown } from "@nestjs/common";
import { type ClusterWorker, fromEnv, share } from "holdfast";
import { visits } from "./visits";

export type Visits = ClusterWorker<typeof visits>;
export const CLUSTER = Symbol("cluster");

// A member stops after a failure of its disk, for example. Then its supervisor starts it again.
const onFailure = () => process.exit(1);
const useFactory = (): Promise<Visits> =>
  share({ ...fromEnv(), machine: visits, log: new Logger("Holdfast"), onFailure });

@Module({ providers: [{ provide: CLUSTER, useFactory }], exports: [CLUSTER] })
export class ClusterModule implements OnApplicationShutdown {
  constructor(@Inject(CLUSTER) private readonly cluster: Visits) {}

  onApplicationShutdown(): Promise<void> {
    return this.cluster.close();
  }
}
