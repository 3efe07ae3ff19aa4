/**
 * Stands in for the scheduler, the kubelet and CoreDNS. It runs the pods that the API server has,
 * probes them, reports their status, and puts the endpoints of the headless service into DNS. All
 * decisions about pods are those of Kubernetes' own controllers.
 */

import assert from "node:assert/strict";
import { sleep } from "@holdfast/testkit";
import type { KubeApi } from "../kube-api.ts";
import { type Containers, ipOf } from "./containers.ts";

interface Metadata {
  readonly name: string;
  readonly uid: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly deletionTimestamp?: string;
}

interface Pod {
  readonly metadata: Metadata;
  readonly spec: {
    readonly containers: readonly [PodContainer];
    readonly volumes: readonly { name: string; persistentVolumeClaim: { claimName: string } }[];
  };
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly secretKeyRef?: { readonly name: string; readonly key: string } };
}

interface PodContainer {
  readonly env: readonly Variable[];
  readonly ports: readonly { name: string; containerPort: number }[];
  readonly volumeMounts: readonly { name: string; mountPath: string }[];
  readonly readinessProbe: {
    readonly httpGet: { readonly path: string; readonly port: string };
    readonly periodSeconds: number;
    readonly failureThreshold: number;
  };
}

interface EndpointSlice {
  readonly metadata: Metadata;
  readonly endpoints: readonly { addresses: [string]; conditions: { ready: boolean } }[] | null;
}

export const CORE = "/api/v1/namespaces/default";
const SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";
const NODE = "machine";
const POLL_MS = 250;

export class Kubelet {
  readonly #kube: KubeApi;
  readonly #containers: Containers;
  /** The pods that were seen, by their uid, each as it was last listed. */
  readonly #pods = new Map<string, Pod>();
  #slices: readonly EndpointSlice[] = [];
  /** Each pod gets an address that no earlier one had. */
  #host = 1;

  constructor(kube: KubeApi, containers: Containers) {
    this.#kube = kube;
    this.#containers = containers;
  }

  /** Never resolves. */
  async run(): Promise<void> {
    await this.#kube.expect(201, "POST", "/api/v1/nodes", { metadata: { name: NODE } });
    for (;;) {
      for (const pod of await this.#list<Pod>(`${CORE}/pods`)) {
        const isNew = !this.#pods.has(pod.metadata.uid);
        this.#pods.set(pod.metadata.uid, pod);
        if (isNew) void this.#runPod(pod);
      }
      this.#slices = await this.#list<EndpointSlice>(SLICES);
      this.#containers.dns.publish("visits", this.endpoints("visits"));
      await sleep(POLL_MS);
    }
  }

  /** The addresses to which Kubernetes sends the traffic of this service. */
  endpoints(service: string): readonly string[] {
    return this.#slices
      .filter(({ metadata }) => metadata.labels["kubernetes.io/service-name"] === service)
      .flatMap(({ endpoints }) => endpoints ?? [])
      .flatMap(({ addresses, conditions }) => (conditions.ready ? addresses : []));
  }

  /** A container that has crashed stays down until its pod is deleted, as on a dead machine. */
  async #runPod(pod: Pod): Promise<void> {
    const { name, uid } = pod.metadata;
    const [{ env }] = pod.spec.containers;
    const path = `${CORE}/pods/${name}`;
    const binding = { metadata: { name, uid }, target: { name: NODE } };
    await this.#kube.expect(201, "POST", `${path}/binding`, binding);
    const entries = await Promise.all(
      env.map(async (one) => [one.name, await this.#valueOf(one, name)]),
    );
    const host = ++this.#host;
    const volumes = await this.#volumesOf(pod);
    await this.#containers.start({ name, host, variables: Object.fromEntries(entries), volumes });
    await this.#probeUntilDeleted(pod, ipOf(host));
    if (this.#containers.names.includes(name)) await this.#containers.stop(name, "SIGTERM");
    await this.#kube.expect(200, "DELETE", path, { gracePeriodSeconds: 0, preconditions: { uid } });
  }

  /** A variable has a literal value, a key of a secret, or the name of its pod. */
  async #valueOf({ value, valueFrom }: Variable, podName: string): Promise<string | undefined> {
    if (valueFrom === undefined) return value;
    if (valueFrom.secretKeyRef === undefined) {
      assert.match(JSON.stringify(valueFrom), /"metadata\.name"/);
      return podName;
    }
    const { name, key } = valueFrom.secretKeyRef;
    return atob(JSON.parse(await this.#kube.until(`${CORE}/secrets/${name}`, 200)).data[key]);
  }

  /** A volume has the uid of its claim as its name, so a new claim gets an empty one. */
  async #volumesOf({ spec }: Pod): Promise<ReadonlyMap<string, string>> {
    const claims = await this.#list<{ metadata: Metadata }>(`${CORE}/persistentvolumeclaims`);
    const mounts = spec.containers[0].volumeMounts.map(({ name, mountPath }) => {
      const { claimName } =
        spec.volumes.find((one) => one.name === name)?.persistentVolumeClaim ?? {};
      const claim = claims.find(({ metadata }) => metadata.name === claimName);
      assert.ok(claim !== undefined && claim.metadata.deletionTimestamp === undefined, claimName);
      return [mountPath, claim.metadata.uid] as const;
    });
    return new Map(mounts);
  }

  async #probeUntilDeleted({ metadata: { name, uid }, spec }: Pod, podIP: string): Promise<void> {
    const [{ ports, readinessProbe }] = spec.containers;
    const { httpGet, periodSeconds, failureThreshold } = readinessProbe;
    const port = ports.find((one) => one.name === httpGet.port)?.containerPort ?? 0;
    const containers = this.#containers;
    let failures = failureThreshold;
    let reported: string | undefined;
    let dueAt = 0;
    for (; this.#pods.get(uid)?.metadata.deletionTimestamp === undefined; await sleep(POLL_MS)) {
      if (performance.now() < dueAt) continue;
      dueAt = performance.now() + 1000 * periodSeconds;
      const runs = containers.names.includes(name);
      failures = runs && (await containers.answers(name, port, httpGet.path)) ? 0 : failures + 1;
      const ready = failures < failureThreshold ? "True" : "False";
      if (ready === reported) continue;
      reported = ready;
      const conditions = [{ type: "Ready", status: ready, lastTransitionTime: new Date() }];
      const status = { phase: "Running", podIP, podIPs: [{ ip: podIP }], conditions };
      await this.#kube.expect(200, "PATCH", `${CORE}/pods/${name}/status`, { status });
    }
  }

  async #list<T>(path: string): Promise<readonly T[]> {
    return JSON.parse(await this.#kube.until(path, 200)).items;
  }
}
