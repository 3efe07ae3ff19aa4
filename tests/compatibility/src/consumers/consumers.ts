/** `npm run consumers`: programs of others run on Holdfast, most of them by etcd's API. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type Command,
  EXIT_FAILED,
  printError,
  printLine,
  UsageError,
  watchForStop,
} from "@holdfast/cli";
import { runAlerts } from "./alerts.ts";
import { runBilling } from "./billing.ts";
import { runEtcdctl } from "./etcdctl.ts";
import { runNestjs, runNextjs, runSveltekit } from "./frameworks.ts";
import { runImport } from "./import.ts";
import { installConda, installDebian, installKubectl, installKubernetes } from "./install.ts";
import { runKubernetes } from "./kubernetes.ts";
import { runNpmClient } from "./npm-client.ts";
import { runPatroni } from "./patroni.ts";
import { runProxy } from "./proxies.ts";
import { HAPROXY, NGINX, TRAEFIK } from "./proxy-programs.ts";
import { runPython } from "./python.ts";
import { runIsolated } from "./replicas/isolated.ts";
import { runRunners } from "./runners.ts";
import { runRuntimes } from "./runtimes.ts";
import { Scene } from "./scene.ts";
import { runWindows } from "./windows.ts";
import { runWorkers } from "./workers/workers.ts";

interface Suite {
  /** Packages of Debian. */
  readonly needs: readonly string[];
  readonly run: (scene: Scene) => Promise<void>;
}

export const SUITES: Readonly<Record<string, Suite>> = {
  etcdctl: { needs: ["etcd-client"], run: runEtcdctl },
  npm: { needs: [], run: runNpmClient },
  python: { needs: ["python3-etcd3", "python3-etcd3gw"], run: runPython },
  import: { needs: ["etcd-client", "etcd-server"], run: runImport },
  patroni: { needs: ["patroni", "postgresql", "python3-etcd"], run: runPatroni },
  nextjs: { needs: [], run: runNextjs },
  nestjs: { needs: [], run: runNestjs },
  sveltekit: { needs: [], run: runSveltekit },
  billing: { needs: ["postgresql"], run: runBilling },
  runners: { needs: [], run: runRunners },
  runtimes: { needs: [], run: runRuntimes },
  windows: { needs: ["wine", "wine64"], run: runWindows },
  workers: { needs: ["iproute2"], run: runWorkers },
  prometheus: { needs: [], run: runAlerts },
  nginx: { needs: ["etcd-client", "curl"], run: (scene) => runProxy(scene, NGINX) },
  haproxy: { needs: ["etcd-client", "curl"], run: (scene) => runProxy(scene, HAPROXY) },
  traefik: { needs: ["etcd-client", "curl"], run: (scene) => runProxy(scene, TRAEFIK) },
  kubernetes: kubernetes(true),
  "kubernetes-uncached": kubernetes(false),
  replicas: {
    needs: ["dnsmasq-base", "iproute2"],
    run: (scene) =>
      runIsolated(scene, {
        kind: "kubernetes",
        bin: installKubernetes(),
        kubectl: installKubectl(),
      }),
  },
  compose: compose(4),
  "compose-ipv6": compose(6),
};

export const consumers: Command = {
  call: "npm run consumers --",
  summary: `Install programs of others, and run them on Holdfast: ${Object.keys(SUITES).join(", ")}`,
  flags: [],
  operands: ["[NAME]..."],
  examples: ["npm run consumers", "npm run consumers -- etcdctl patroni"],
  async run(_settings, names) {
    const suites = (names.length > 0 ? names : Object.keys(SUITES)).map((name) => {
      const suite = Object.hasOwn(SUITES, name) ? SUITES[name] : undefined;
      if (suite !== undefined) return { name, ...suite };
      throw new UsageError(`NAME is one of ${Object.keys(SUITES).join(", ")}, got ${name}`);
    });
    installDebian(suites.flatMap(({ needs }) => needs));
    const stop = watchForStop();
    let [passed, failed, isStopped] = [0, 0, false];
    const stopped = stop.requested.then(() => {
      isStopped = true;
      throw new Error("Stopped by a signal");
    });
    for (const { name, run } of suites) {
      printLine(`${name}:`);
      const result = await inScratch((scene) => Promise.race([run(scene), stopped]));
      passed += result.passed;
      failed += Number(result.hasFailed);
      if (isStopped) break;
    }
    stop.dispose();
    printLine(`${passed} passed, ${failed} failed`);
    return failed > 0 ? EXIT_FAILED : 0;
  },
};

function kubernetes(hasCache: boolean): Suite {
  const run = (scene: Scene): Promise<void> => runKubernetes(scene, installKubernetes(), hasCache);
  return { needs: ["etcd-client", "openssl"], run };
}

function compose(family: 4 | 6): Suite {
  const run = (scene: Scene): Promise<void> => {
    const program = installConda("docker-compose", "docker-compose");
    return runIsolated(scene, { kind: "compose", compose: program, family });
  };
  return { needs: ["dnsmasq-base", "iproute2"], run };
}

async function inScratch(run: Suite["run"]): Promise<{ passed: number; hasFailed: boolean }> {
  const scene = new Scene(mkdtempSync(join(tmpdir(), "holdfast-consumers-")), printLine);
  let hasFailed = false;
  try {
    await run(scene);
  } catch (error) {
    hasFailed = true;
    printError(`${(error as Error).stack}\nData and output of the processes: ${scene.dir}`);
  }
  await scene.close();
  if (!hasFailed) rmSync(scene.dir, { recursive: true, maxRetries: 5 });
  return { passed: scene.passed, hasFailed };
}
