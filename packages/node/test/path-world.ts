/** TCP networks connected by paths with faults. */

import { openTcpNetwork, type TcpNetwork } from "@holdfast/node";
import type { NodeId } from "@holdfast/raft";
import type { Random } from "@holdfast/virtual";
import { Paths } from "./paths.ts";
import { type Limits, QUICK, type TcpWorld } from "./tcp-world.ts";

export interface PathWorld extends Omit<TcpWorld, "addressOf"> {
  readonly paths: Paths;
}

export async function pathWorld(
  ids: readonly NodeId[],
  random: Random,
  shared: Limits = QUICK,
): Promise<PathWorld> {
  const paths = await Paths.open(ids, random);
  const opened: TcpNetwork[] = [];
  return {
    paths,
    open: async (id, limits = {}) => {
      const where = { listen: "127.0.0.1:0", peers: paths.peersOf(id) };
      const network = await openTcpNetwork({ ...shared, ...limits, ...where, id });
      opened.push(network);
      paths.connectTo(id, network.address);
      return network;
    },
    close: async () => {
      for (const network of opened) await network.close();
      await paths.close();
    },
  };
}
