/** One process of a member, assembled as `open` does, with an IP address of its own. */

import {
  CallError,
  ClusterHandle,
  callMember,
  type Dialer,
  type Observe,
  type OperatorRequest,
} from "@holdfast/library";
import {
  type Discovery,
  type HostedBackups,
  type Member,
  type MemberMachine,
  type MemberOptions,
  type PeerPort,
  Restorer,
} from "@holdfast/member";
import type { ReplicaOptions } from "@holdfast/replica";
import { joinProbes, type Probe } from "@holdfast/replica";
import { Dice } from "@holdfast/sim";
import type { Random, Scheduler, SimDisk } from "@holdfast/virtual";
import { Program } from "../library/world/program.ts";
import { openSimulated, PEER_CALL_MS, TRAILING_ENTRIES } from "../open-simulated.ts";
import type { Hardware } from "./hardware.ts";
import { PodNetwork } from "./pod-network.ts";

/** No option of `open` sets it. The real 8 MiB would be more than a run's whole log. */
export const SEGMENT_BYTES: number = 16 << 10;

export interface PodOptions
  extends Required<Pick<ReplicaOptions<unknown>, "addresses" | "replaceAfterMs" | "probe">> {
  readonly scheduler: Scheduler;
  readonly hardware: Hardware;
  readonly random: Random;
  readonly name: string;
  readonly number: number;
  readonly ip: number;
  /** As the last process has left it. */
  readonly disk: SimDisk;
  /** The IP address of a host name. `last` is the answer that this process has got before. */
  readonly resolve: (address: string, last: number | undefined) => number | undefined;
  readonly podAt: (ip: number) => Pod | undefined;
  readonly onFailure: (error: unknown) => void;
  /** Default: `addresses` is its list of members. */
  readonly discovery?: (program: Program) => Discovery;
  /** Also with default options, a new member needs a snapshot of many chunks. */
  readonly sendsSnapshots?: boolean;
  readonly observe?: Observe | undefined;
  /** Default: it has no folder for backups. */
  readonly backupsOf?: ((pod: Pod) => HostedBackups) | undefined;
  /** Default: it has only the store, and makes no calls of its own. */
  readonly programOf?: ((pod: Pod) => PodProgram) | undefined;
  /** Called in the target's process, when a call of this member arrives there. */
  readonly onCall?: (call: ArrivedCall) => void;
}

/** The application in a pod. */
export interface PodProgram {
  readonly options: MemberOptions;
  readonly knobs: Partial<ReplicaOptions<unknown>>;
  readonly probe: Probe;
  /** Called before the log is replayed into the machine. */
  onMachine(machine: MemberMachine): void;
  /** Called once the member is open. */
  run(parts: OpenPod): void;
}

export interface ArrivedCall {
  readonly target: Pod;
  readonly request: OperatorRequest;
  readonly askedAt: number;
}

export interface OpenPod {
  readonly member: Member;
  readonly port: PeerPort;
  readonly handle: ClusterHandle<unknown, object, object>;
}

export class Pod {
  readonly number: number;
  readonly ip: number;
  readonly program: Program;
  readonly disk: SimDisk;
  readonly network: PodNetwork;
  /** Undefined until it is open. */
  parts: OpenPod | undefined;
  /** The elections that it has won. */
  elections = 0;
  readonly #options: PodOptions;
  readonly #lastAnswers = new Map<string, number | undefined>();

  constructor(options: PodOptions) {
    const { scheduler, random, name, number } = options;
    const dice = new Dice(random.fork("calls"));
    const plain = { version: 1, isEdited: false, driftPpm: 0 };
    this.#options = options;
    this.number = number;
    this.ip = options.ip;
    this.program = new Program({ scheduler, random, dice, name, node: number, ...plain });
    const { process, clock } = this.program;
    this.disk = options.hardware.mount(options.disk, process);
    const lookUp = (address: string) => this.#lookUp(address)?.network;
    const at = (ip: number) => options.podAt(ip)?.network;
    this.network = new PodNetwork(scheduler, { process, clock, ip: this.ip, lookUp, at });
    this.#open().catch(options.onFailure);
  }

  async #open(): Promise<void> {
    const { addresses, replaceAfterMs, probe, onFailure, observe = () => {} } = this.#options;
    const { clock, platform } = this.program;
    const random = (): number => this.#options.random.word();
    const discovery = this.#options.discovery?.(this.program);
    const listed = discovery ? [this.number] : Object.keys(addresses).map(Number);
    const backups = this.#options.backupsOf?.(this);
    const restorer = backups && new Restorer(backups, clock);
    const own = this.#options.programOf?.(this);
    const { hardware, sendsSnapshots } = this.#options;
    const { hasDefaults } = hardware;
    const watch = hardware.watch(this.disk);
    const { member, port, close } = await openSimulated(
      this.program,
      {
        ...{ listed, random, discovery, restorer },
        peers: { random, hash: String, call: (address, request) => this.#call(address, request) },
        answers: { roster: () => ({ clusterId: this.parts?.port.clusterId }) },
        onMachine: (machine) => own?.onMachine(machine),
        ...(hasDefaults && { timing: sendsSnapshots ? { trailingEntries: TRAILING_ENTRIES } : {} }),
        replica: {
          ...{ addresses, replaceAfterMs, onFailure, random },
          ...{ disk: this.disk, network: this.network, segmentBytes: SEGMENT_BYTES },
          ...(!hasDefaults && { preallocate: false, snapshotsKept: 1 }),
          ...((!hasDefaults || sendsSnapshots) && { snapshotChunkBytes: 256 }),
          ...own?.knobs,
          probe: joinProbes(watch.probe, probe ?? {}, own?.probe ?? {}),
          observe: (event) => {
            watch.observe(event);
            if (event.kind === "became-leader") this.elections++;
          },
        },
      },
      { declared: undefined, observe, backups, ...own?.options },
    );
    const machine = own?.options.declared;
    const handle = new ClusterHandle({ port: member, platform, machine, close });
    this.parts = { member, port, handle };
    own?.run(this.parts);
  }

  #lookUp(address: string): Pod | undefined {
    const ip = this.#options.resolve(address, this.#lastAnswers.get(address));
    this.#lastAnswers.set(address, ip);
    return ip === undefined ? undefined : this.#options.podAt(ip);
  }

  #call(address: string, request: OperatorRequest): Promise<unknown> {
    const { signal, ...sent } = request;
    const target = this.#lookUp(address);
    const port = target?.parts?.port;
    const unreached = (reason: string) => new CallError("NOT_REACHED", address, { reason });
    if (target === undefined || port === undefined) return Promise.reject(unreached("unsent"));
    return new Promise((resolve, reject) => {
      const back = (settle: () => void): void => this.network.carryBack(target.network, settle);
      const askedAt = this.#options.scheduler.now;
      const giveUp = (): void => reject(unreached("lost"));
      this.program.after(PEER_CALL_MS, giveUp);
      signal?.addEventListener("abort", giveUp);
      this.network.carry(target.network, () => {
        this.#options.onCall?.({ target, request, askedAt });
        const parts = { dialer: dialerTo(port), clock: target.program.clock };
        callMember(address, sent, parts).then(
          (answer) => back(() => resolve(answer)),
          ({ message, reason }: CallError) =>
            back(() => reject(new CallError("CALL_REFUSED", message, { reason }))),
        );
      });
    });
  }
}

/** Within the target's process, so that a call is encoded and served like one from a socket. */
export function dialerTo(port: PeerPort): Dialer {
  const drained = async (): Promise<void> => {};
  return {
    dial(_, events) {
      const send = (packet: Uint8Array): void => {
        events.arriving();
        events.received(packet);
      };
      const close = (): void => events.closed("It has closed the connection");
      const served = port.serve({ send, drained, close }, { isOnThisMachine: true });
      void drained().then(() => events.opened());
      return { send: served.received, drained, close: served.closed };
    },
  };
}
