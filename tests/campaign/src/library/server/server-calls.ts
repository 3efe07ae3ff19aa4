/** The workload of etcd's clients, which runs beside that of the library. */

import type { Scene } from "../scene.ts";
import type { Program } from "../world/program.ts";
import { AREAS } from "./auth-history.ts";
import { AuthRpcs } from "./auth-rpcs.ts";
import { type Client, flood, lease, leases, put, range, remove, swap } from "./kv-rpcs.ts";
import { acquire, leader, observe } from "./lock-rpcs.ts";
import { changeMembers, followMembers } from "./member-rpcs.ts";
import { callPeerPorts } from "./peer-calls.ts";
import { Rpcs } from "./rpcs.ts";
import { watch } from "./watch-rpcs.ts";

type Story = (client: Client) => Promise<void>;

export class ServerCalls {
  readonly rpcs: Rpcs;
  /** Clients that haven't finished. */
  running = 0;
  readonly #auth: AuthRpcs;

  constructor(scene: Scene) {
    this.rpcs = new Rpcs(scene);
    this.#auth = new AuthRpcs(this.rpcs);
    followMembers(this.rpcs);
    scene.onApplied = (program, member, entry) => {
      this.rpcs.auth.applied(member.store);
      if (this.rpcs.auth.now.isEnabled) scene.judge.uses("auth");
      this.#auth.applied(program, entry);
    };
    scene.onClosing = (program) => this.rpcs.stopServing(program);
  }

  serve(program: Program): void {
    // A restored member has its users before it has applied an entry.
    if (program.member !== undefined) this.rpcs.auth.applied(program.member.store);
    this.rpcs.serve(program);
  }

  /** Starts `count` clients in the phase with faults. */
  async play(count: number): Promise<void> {
    const { rpcs } = this;
    const { scene, dice } = rpcs;
    const { faultsMs, quotaBytes, peerCalls = 0 } = scene.world.plan;
    const stories: readonly (readonly [weight: number, Story])[] = [
      [8, put],
      [3, swap],
      [1, remove],
      [4, range],
      [2, lease],
      [1, leases],
      [quotaBytes === undefined ? 0 : 2, flood],
      [4, watch],
      [dice.pick([1, 4]), acquire],
      [1, leader],
      [2, observe],
      [dice.pick([1, 3, 8]), () => this.#auth.change()],
      [dice.pick([0, 0, 5]), changeMembers],
      [3, () => this.#auth.probe()],
    ];
    scene.judge.uses("etcd's methods");
    this.#start(this.#auth.setUp());
    if (peerCalls > 0) this.#start(callPeerPorts(rpcs, peerCalls));
    while (scene.ageMs < faultsMs) {
      await rpcs.sleep(dice.between(0, (2 * faultsMs) / count));
      const [story, area] = [dice.weighted(stories), dice.pick(AREAS)];
      this.#start(this.#auth.identity(area).then((as) => story({ rpcs, as, area })));
    }
  }

  #start(client: Promise<void>): void {
    this.running++;
    this.rpcs.scene.judge.spawn(client.finally(() => this.running--));
  }
}
