/** The example's StatefulSet under the controllers of Kubernetes, operated with `kubectl`. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { CertificateAuthority } from "@holdfast/testkit";
import { KubeApi } from "../kube-api.ts";
import type { Scene } from "../scene.ts";
import { Servers } from "../servers.ts";
import { Containers, EXAMPLE, SECRET } from "./containers.ts";
import { CORE, Kubelet } from "./kubelet.ts";
import { Writers } from "./writers.ts";

/** The times of CoreDNS as kubeadm sets it up. */
const DNS = { domain: "default.svc.cluster.local", ttlSeconds: 30 };
const CONTROLLERS = ["statefulset", "disruption", "endpointslice", "pvc-protection"];
const BUDGET = "/apis/policy/v1/namespaces/default/poddisruptionbudgets/visits";
const SET = "/apis/apps/v1/namespaces/default/statefulsets/visits";
const SEATS = ["visits-0", "visits-1", "visits-2"];

interface Stage {
  readonly scene: Scene;
  readonly kube: KubeApi;
  readonly containers: Containers;
  readonly kubelet: Kubelet;
  readonly kubectl: (line: string, ...more: readonly string[]) => Promise<void>;
}

export async function runStatefulSet(scene: Scene, bin: string, kubectl: string): Promise<void> {
  const stage = await openStage(scene, bin, kubectl);
  await scene.check("three pods found a cluster", async () => {
    // The output of openssl ends with a line break, which the variable then has too.
    await stage.kubectl("create secret generic visits", `--from-literal=secret=${SECRET}\n`);
    await stage.kubectl("apply -f", join(EXAMPLE, "kubernetes.yaml"));
    await untilReady(stage, 3);
  });
  const writers = await Writers.start(scene, () => stage.kubelet.endpoints("visits-http"));
  await writers.step("one of 3 pods can be evicted", () => evictOne(stage, 3));
  await writers.step("from 3 to 7 pods", () => scale(stage, 7));
  await writers.step("one of 7 pods can be evicted", () => evictOne(stage, 7));
  await writers.step("two voters die, one after the other", () => loseTwoVoters(stage));
  await writers.step("from 7 to 3 pods", () => scale(stage, 3));
  await writers.step("a rolling restart", async () => {
    const before = hostsOf(stage);
    await stage.kubectl("rollout restart statefulset visits");
    await stage.kubectl("rollout status statefulset visits");
    assert.ok(hostsOf(stage).every((host) => !before.includes(host)));
  });
  await writers.step("a rolling update while a pod is down", () =>
    updateAmidOutage(stage, writers),
  );
  await writers.step("a lost volume", () => loseVolume(stage));
  const outage = { isOutage: true };
  await writers.step("all data volumes are lost", () => loseAll(stage, writers), outage);
}

async function openStage(scene: Scene, bin: string, program: string): Promise<Stage> {
  const containers = await Containers.open(scene, DNS);
  const authority = new CertificateAuthority(scene.dir);
  const { urls } = await new Servers(scene, { authority }).found(1);
  const kube = new KubeApi(scene, { bin, authority, flags: [`--etcd-servers=${urls}`] });
  await kube.start();
  await kube.until(CORE, 200);
  kube.startControllers(CONTROLLERS);
  const kubelet = new Kubelet(kube, containers);
  void kubelet.run();
  const kubectl: Stage["kubectl"] = async (line, ...more) => {
    const args = ["--kubeconfig=kubeconfig", "--cache-dir=kubectl", ...line.split(" "), ...more];
    const { isOk, output } = await scene.run(program, args);
    assert.ok(isOk, `kubectl ${line}: ${output}`);
  };
  return { scene, kube, containers, kubelet, kubectl };
}

async function scale(stage: Stage, count: number): Promise<void> {
  await stage.kubectl(`scale statefulset visits --replicas ${count}`);
  await untilReady(stage, count);
  assert.deepEqual([...(await stage.containers.voters("visits-0"))].sort(), SEATS);
}

/** No other pod may go until the leader's is back, and that holds for learners too. */
async function evictOne(stage: Stage, count: number): Promise<void> {
  const [leader = ""] = await stage.containers.voters("visits-0");
  const others = stage.containers.names.filter((name) => name !== leader);
  assert.equal(await evict(stage, leader), 201);
  const answers = await Promise.all(others.map((name) => evict(stage, name)));
  assert.deepEqual(answers, Array(count - 1).fill(429));
  await untilReady(stage, count);
}

/** Each time the leader dies if it is a seat. Both come back, and have no votes at first. */
async function loseTwoVoters(stage: Stage): Promise<void> {
  const { scene, containers } = stage;
  const dead: string[] = [];
  while (dead.length < 2) {
    const voters = await containers.voters("visits-6");
    const victim = voters.find((name) => SEATS.includes(name)) ?? assert.fail(String(voters));
    await containers.stop(victim, "crash");
    dead.push(victim);
    await untilBudget(stage, 7 - dead.length);
    assert.equal(await evict(stage, "visits-6"), 429);
    const isSwapped = async (): Promise<boolean> =>
      (await containers.voters("visits-6")).length === 3;
    await scene.processes.until(`a learner has the vote of ${victim}`, isSwapped, 5000);
  }
  await stage.kubectl("delete pod", ...dead);
  await untilReady(stage, 7);
}

/** The controller deletes the last pod at once, although the first is down. */
async function updateAmidOutage(stage: Stage, writers: Writers): Promise<void> {
  await stage.containers.stop("visits-0", "crash");
  await untilBudget(stage, 2);
  await stage.kubectl("set env statefulset visits HOLDFAST_BACKUP_EVERY_MS=5000");
  await stage.scene.processes.get("visits-2").prints(/before it closes/);
  await writers.keepWriting(10_000);
  await stage.kubectl("delete pod visits-0");
  await stage.kubectl("rollout status statefulset visits");
  await untilReady(stage, 3);
}

async function loseVolume(stage: Stage): Promise<void> {
  await stage.containers.stop("visits-1", "crash");
  await stage.kubectl("delete pvc data-visits-1 --wait=false");
  await stage.kubectl("delete pod visits-1");
  await untilBudget(stage, 2);
  const { scene, containers } = stage;
  await scene.processes.until("the pod is back", () => containers.names.includes("visits-1"));
  await scene.processes.get("visits-1").prints(/^http:/m);
  assert.equal(await evict(stage, "visits-0"), 429);
  await untilReady(stage, 3);
  assert.equal((await containers.voters("visits-1")).length, 3);
}

async function loseAll(stage: Stage, writers: Writers): Promise<void> {
  const { containers, kube } = stage;
  const claim = await kube.until(`${CORE}/persistentvolumeclaims/backups-visits-0`, 200);
  await writers.loseAllButBackup(containers.folderOf(JSON.parse(claim).metadata.uid), () =>
    Promise.all(SEATS.map((name) => containers.stop(name, "crash"))),
  );
  await stage.kubectl("delete pvc --wait=false", ...SEATS.map((name) => `data-${name}`));
  await stage.kubectl("delete pod", ...SEATS);
  await untilReady(stage, 3);
  const hasVoters = async (): Promise<boolean> =>
    (await containers.voters("visits-0")).length === 3;
  await stage.scene.processes.until("three members vote", hasVoters, 3000);
}

function hostsOf({ containers }: Stage): readonly number[] {
  return containers.names.map((name) => containers.hostOf(name));
}

/** Resolves with the status of the answer: 429 if the budget forbids it. */
async function evict({ kube }: Stage, name: string): Promise<number> {
  const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name } };
  return (await kube.send("POST", `${CORE}/pods/${name}/eviction`, eviction)).status;
}

/** All pods are ready, no other is left, and the budget allows one eviction. */
async function untilReady(stage: Stage, count: number): Promise<void> {
  const isReady = async (): Promise<boolean> => {
    const [set, budget] = [await statusOf(stage, SET), await statusOf(stage, BUDGET)];
    const counts = [set["replicas"], set["readyReplicas"], budget["currentHealthy"]];
    return counts.every((one) => one === count) && budget["disruptionsAllowed"] === 1;
  };
  await stage.scene.processes.until(`${count} pods are ready`, isReady, 250);
}

async function untilBudget(stage: Stage, healthy: number): Promise<void> {
  const holds = async (): Promise<boolean> =>
    (await statusOf(stage, BUDGET))["currentHealthy"] === healthy;
  await stage.scene.processes.until(`the budget counts ${healthy} pods`, holds, 250);
}

async function statusOf({ kube }: Stage, path: string): Promise<Record<string, unknown>> {
  return JSON.parse(await kube.until(path, 200)).status;
}
