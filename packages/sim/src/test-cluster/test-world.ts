/** The member of a test cluster, and the handles of the processes that use it. */

import {
  type AnyMachine,
  type CloseOptions,
  ClusterHandle,
  type ClusterHandleOptions,
  type ClusterStatus,
  type HandlePlatform,
  type Observe,
} from "@holdfast/library";
import { troubleIn } from "@holdfast/member";
import { Random } from "@holdfast/virtual";
import { contexts, createController, tracingChannel } from "./host-controller.ts";
import { ManualClock } from "./manual-clock.ts";
import { PlannedFailures } from "./planned-failures.ts";
import { TestMember } from "./test-member.ts";
import { TestProcess } from "./test-process.ts";

export class TestWorld {
  readonly clock: ManualClock = new ManualClock();
  readonly failures: PlannedFailures = new PlannedFailures();
  readonly warnings: string[] = [];
  readonly date: () => number;
  readonly member: TestMember;
  readonly #platform: HandlePlatform;
  /** The handles that are neither closed nor killed. */
  readonly #handles = new Set<TestHandle>();
  readonly #observe: Observe = ({ text }) => void this.warnings.push(`The member ${text}`);
  #processes = 1;

  constructor(firstDate: number) {
    const { clock, failures } = this;
    const random = new Random(1);
    const date = (): number => firstDate + clock.now();
    const observe = this.#observe;
    const onFailure = (error: Error): void => {
      for (const handle of this.#handles) handle.fail(error);
    };
    this.date = date;
    this.member = new TestMember({ clock, date, random, failures, observe, onFailure });
    this.#platform = {
      ...{ clock, date, createController, observe, tracingChannel, contexts },
      drawLeaseId: () => (BigInt(random.word()) << 30n) + BigInt(random.word()) + 1n,
      holder: "process 1",
      whenSettled: (run) => clock.whenSettled(run),
    };
  }

  status(): ClusterStatus {
    return { trouble: troubleIn(this.member.current.health.conditions()) };
  }

  /** A handle in the member's process, or in the process `own`. It calls `close` as it closes. */
  open(machine: AnyMachine | undefined, close: () => Promise<void>, own?: TestProcess): TestHandle {
    const holder = own && { holder: `process ${++this.#processes}` };
    const handle: TestHandle = new TestHandle(this.clock, own, {
      port: (own ?? this.member).port,
      platform: { ...this.#platform, ...own?.platform, ...holder },
      machine,
      close: () => {
        this.#handles.delete(handle);
        return close();
      },
    });
    this.failures.intercept(handle);
    this.#handles.add(handle);
    return handle;
  }

  connect(): TestHandle {
    const own = new TestProcess(this.clock, this.member.port, this.#observe);
    const client = this.open(this.member.declared, async () => own.close(), own);
    return Object.assign(client, {
      status: () => ({ trouble: own.trouble ?? this.status().trouble }),
      kill: () => {
        own.kill();
        this.#handles.delete(client);
      },
    });
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#handles, (handle) => handle.close()));
    await this.member.close();
  }
}

export class TestHandle extends ClusterHandle<object, object, object> {
  readonly #clock: ManualClock;
  /** Undefined for the member. */
  readonly #process: TestProcess | undefined;

  constructor(
    clock: ManualClock,
    own: TestProcess | undefined,
    options: ClusterHandleOptions<object, object, object>,
  ) {
    super(options);
    this.#clock = clock;
    this.#process = own;
  }

  /** Time passes while it waits, because a task that never ends must not make a test hang. */
  override async close(options?: CloseOptions): Promise<void> {
    const killed = this.#process === undefined ? [] : [this.#process.killed];
    await this.#clock.during(Promise.race([...killed, super.close(options)]));
  }
}
