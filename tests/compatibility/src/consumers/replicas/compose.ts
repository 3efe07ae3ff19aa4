/**
 * The example's service for Docker Compose: replicas without numbers behind one name. Compose reads
 * the file, and this stands in for the engine. With IPv6, the name has only such addresses, as on
 * Fly.io.
 */

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import type { Scene } from "../scene.ts";
import { Containers, EXAMPLE, ipOf, SECRET } from "./containers.ts";
import { Writers } from "./writers.ts";

interface Service {
  readonly deploy: { readonly replicas: number };
  readonly environment: Readonly<Record<string, string>>;
  readonly volumes: readonly { readonly source?: string; readonly target: string }[];
}

export async function runCompose(scene: Scene, compose: string, family: 4 | 6): Promise<void> {
  const config = ["-f", join(EXAMPLE, "compose.yaml"), "config", "--format=json"];
  const env = { ...process.env, HOLDFAST_SECRET: SECRET };
  const { isOk, stdout, output } = await scene.run(compose, config, { env });
  assert.ok(isOk, output);
  const service: Service = JSON.parse(stdout).services.visits;
  // Docker's DNS has no cache, and Fly.io's answers last for a few seconds.
  const dns = { domain: "internal", ttlSeconds: family === 4 ? 0 : 5 };
  const containers = await Containers.open(scene, dns);
  const engine = new Engine(scene, containers, service, family);
  const count = service.deploy.replicas;
  await scene.check("replicas wait for one holdfast init", () => engine.found(count));
  const writers = await Writers.start(scene, () => engine.addresses(4));
  await writers.step("from 3 to 7 replicas", async () => {
    await engine.add(4);
    await engine.untilSettled();
  });
  await writers.step("from 7 to 3 replicas, of which none has voted", async () => {
    const voters = await engine.voters();
    const learner = containers.names.find((name) => !voters.includes(name)) ?? "";
    await engine.stop([...voters, learner]);
    assert.equal((await engine.voters()).length, 3);
  });
  await writers.step("each restarts at a new address, without a wait for readiness", async () => {
    for (const name of containers.names) await engine.recreate([name]);
    await engine.untilSettled();
  });
  const outage = { isOutage: true };
  const recreateAll = async (): Promise<void> => {
    await engine.recreate(containers.names);
    await engine.untilSettled();
  };
  await writers.step("all restart at once, at each other's addresses", recreateAll, outage);
  const deployAndScaleDown = async (): Promise<void> => {
    const first = containers.names;
    await engine.add(2);
    await engine.untilSettled();
    await engine.recreate(first.slice(1));
    await engine.untilSettled();
    const added = containers.names.filter((name) => !first.includes(name));
    await Promise.all([engine.stop(added), engine.recreate(first)]);
    await engine.untilSettled();
  };
  await writers.step("a deployment that also scales from 5 to 3", deployAndScaleDown, outage);
  const downAndUp = async (): Promise<void> => {
    const stop = (): Promise<void> => engine.stop(containers.names);
    await writers.loseAllButBackup(containers.folderOf("backups"), stop);
    await engine.found(count);
  };
  await writers.step("after down and up, holdfast init restores a backup", downAndUp, outage);
}

class Engine {
  readonly #scene: Scene;
  readonly #containers: Containers;
  readonly #service: Service;
  readonly #family: 4 | 6;
  readonly #volumes = new Map<string, ReadonlyMap<string, string>>();
  #host = 1;

  constructor(scene: Scene, containers: Containers, service: Service, family: 4 | 6) {
    this.#scene = scene;
    this.#containers = containers;
    this.#service = service;
    this.#family = family;
  }

  addresses(family: 4 | 6): readonly string[] {
    return this.#containers.names.map((name) => ipOf(this.#containers.hostOf(name), family));
  }

  voters(): Promise<readonly string[]> {
    return this.#containers.voters(this.#containers.names[0] ?? "");
  }

  async found(count: number): Promise<void> {
    await this.add(count);
    const { names } = this.#containers;
    for (const name of names) await this.#scene.processes.get(name).prints(/`holdfast init` once/);
    await this.#containers.holdfast(names.at(-1) ?? "", "init");
    await this.untilSettled();
  }

  async add(count: number): Promise<void> {
    for (let nth = 0; nth < count; nth++) {
      const name = `visits-${this.#volumes.size + 1}`;
      const { volumes } = this.#service;
      const mounts = volumes.map(({ target, source = randomUUID() }) => [target, source] as const);
      this.#volumes.set(name, new Map(mounts));
      await this.#start(name, ++this.#host);
    }
  }

  async stop(names: readonly string[]): Promise<void> {
    const stopped = names.map(async (name) => {
      await this.#containers.stop(name, "SIGTERM");
      this.#publish();
    });
    await Promise.all(stopped);
  }

  /** They keep their volumes. Each gets the address of the next, and the last one a new one. */
  async recreate(names: readonly string[]): Promise<void> {
    const hosts = names.map((name) => this.#containers.hostOf(name));
    await this.stop(names);
    for (const [at, name] of names.entries())
      await this.#start(name, hosts[at + 1] ?? ++this.#host);
  }

  /** All are ready, and three vote. */
  async untilSettled(): Promise<void> {
    const containers = this.#containers;
    const isSettled = async (): Promise<boolean> => {
      const checks = containers.names.map((name) => containers.answers(name, 3000, "/ready"));
      return (await Promise.all(checks)).every(Boolean) && (await this.voters()).length === 3;
    };
    await this.#scene.processes.until("all are ready, and three vote", isSettled, 2000);
  }

  async #start(name: string, host: number): Promise<void> {
    const variables = { ...this.#service.environment, HOLDFAST_BACKUP_EVERY_MS: "5000" };
    await this.#containers.start({
      name,
      host,
      variables,
      volumes: this.#volumes.get(name) ?? new Map(),
    });
    this.#publish();
  }

  #publish(): void {
    this.#containers.dns.publish("visits", this.addresses(this.#family));
  }
}
