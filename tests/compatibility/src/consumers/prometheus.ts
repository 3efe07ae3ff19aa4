/** A real Prometheus with the rules of `examples/prometheus`, with seconds for their minutes. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freeAddresses } from "@holdfast/testkit";
import { WORKING_TREE } from "../checkout.ts";
import { unpackDebian } from "./install.ts";
import type { Scene } from "./scene.ts";
import { textAt } from "./servers.ts";

const RULES = join(WORKING_TREE, "examples/prometheus/alerts.yml");

/** With seconds for minutes, this one depends on the load of the host. */
const OF_HOST = "HoldfastMemberSlow";

interface Alert {
  readonly state: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

export class Prometheus {
  /** The alerts of the file that no check has seen yet. */
  readonly unseen: Set<string>;
  readonly #scene: Scene;
  readonly #url: string;

  /** `jobs` has the addresses to scrape, by the name of their job. */
  static async start(scene: Scene, jobs: Record<string, readonly string[]>): Promise<Prometheus> {
    const rules = readFileSync(RULES, "utf8");
    const quick = rules.replaceAll(/\bfor: \d+m/g, "for: 4s").replaceAll(/\[1?5m\]/g, "[20s]");
    writeFileSync(join(scene.dir, "alerts.yml"), quick.replace("> 3 * 3600", "> 20"));
    const config = {
      global: { scrape_interval: "1s", evaluation_interval: "1s" },
      rule_files: ["alerts.yml"],
      scrape_configs: Object.entries(jobs).map(([job_name, targets]) => ({
        job_name,
        static_configs: [{ targets }],
      })),
    };
    writeFileSync(join(scene.dir, "prometheus.yml"), JSON.stringify(config));
    const [address] = await freeAddresses(1);
    scene.processes.start("prometheus", [
      ...unpackDebian("prometheus", "usr/bin/prometheus"),
      `--config.file=${join(scene.dir, "prometheus.yml")}`,
      `--storage.tsdb.path=${join(scene.dir, "series")}`,
      `--web.listen-address=${address}`,
    ]);
    const prometheus = new Prometheus(
      scene,
      `http://${address}`,
      rules.match(/(?<=alert: )\w+/g) ?? [],
    );
    const isReady = async (): Promise<boolean> => (await prometheus.#get("rules")) !== undefined;
    await scene.processes.until("Prometheus is ready", isReady, 200);
    return prometheus;
  }

  private constructor(scene: Scene, url: string, names: readonly string[]) {
    this.#scene = scene;
    this.#url = url;
    this.unseen = new Set(names);
  }

  /**
   * Waits until exactly these alerts fire, in any order. Each is its name and then those of its
   * labels `job`, `instance`, `peer` and `schedule` that it has, separated by spaces.
   */
  async fires(...expected: readonly string[]): Promise<void> {
    let firing: readonly Alert[] = [];
    const texts = (): string[] => firing.map(textOf).sort();
    const holds = async (): Promise<boolean> => {
      const data = await this.#get<{ alerts: Alert[] }>("alerts");
      firing =
        data?.alerts.filter(
          ({ state, labels }) => state === "firing" && labels["alertname"] !== OF_HOST,
        ) ?? [];
      return data !== undefined && texts().join() === expected.toSorted().join();
    };
    await this.#scene.processes.until("the alerts fire", holds, 200).catch((cause: unknown) => {
      throw new Error(`Expected [${expected}], but [${texts()}] fire`, { cause });
    });
    for (const { labels, annotations } of firing) {
      for (const text of [annotations["summary"], annotations["description"]]) {
        // A label that is missing leaves two spaces, and a template that fails an error in <>.
        assert.match(String(text), /^\w.*\.$/);
        assert.doesNotMatch(String(text), /[<{]| [ .]/);
      }
      this.unseen.delete(String(labels["alertname"]));
    }
  }

  /** Waits until the query has a result. */
  finds(query: string): Promise<void> {
    const holds = async (): Promise<boolean> => (await this.query(query)).length > 0;
    return this.#scene.processes.until(`Prometheus finds ${query}`, holds, 200);
  }

  async query(query: string): Promise<readonly unknown[]> {
    const data = await this.#get<{ result: unknown[] }>(`query?${new URLSearchParams({ query })}`);
    return data?.result ?? assert.fail(`Prometheus has no answer to ${query}`);
  }

  /** Undefined while it starts. */
  async #get<T>(path: string): Promise<T | undefined> {
    const text = await textAt(`${this.#url}/api/v1/${path}`);
    return text.startsWith("{") ? JSON.parse(text).data : undefined;
  }
}

function textOf({ labels }: Alert): string {
  const names = ["alertname", "job", "instance", "peer", "schedule"];
  return names.flatMap((name) => labels[name] ?? []).join(" ");
}
