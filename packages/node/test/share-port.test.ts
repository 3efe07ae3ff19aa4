/** When a worker reaches its member by the port, and when through the directory. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { tmpDir } from "@holdfast/testkit";
import { listenAsHost } from "../src/host/host-socket.ts";
import { networkId } from "../src/host/network-id.ts";
import { type MemberNotice, writeMessage } from "../src/host/notices.ts";
import { PLAIN_TCP } from "../src/network/transport.ts";
import { DirectoryDialer } from "../src/sharing/directory-dialer.ts";
import { findMember } from "../src/sharing/find-member.ts";
import { PATIENT, SharedDirectory } from "./share-scene.ts";

/** A member answers a handshake with the same bytes. */
const answer = (socket: Socket): void => void socket.pipe(socket);

/** A host whose directory always leads to its member, and whose port does what `atPort` does. */
async function hostWith(t: TestContext, atPort: (socket: Socket) => void) {
  const [dir, ways] = [tmpDir(t), [] as string[]];
  const server = createServer((socket) => {
    ways.push("port");
    t.after(() => socket.destroy());
    atPort(socket.on("error", () => {}));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const passOn = (socket: Socket): void => {
    ways.push("directory");
    socket.once("data", () => {
      writeMessage(socket, { pid: 1, rank: 0, isPassedOn: true });
      answer(socket);
    });
  };
  t.after(await listenAsHost({ dir, lockSpansContainers: process.platform !== "win32" }, passOn));
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const dialer = new DirectoryDialer(dir);
  const changeHost = (network: string | undefined): void => {
    dialer.member = undefined;
    dialer.member = { address, network } as MemberNotice;
  };
  /** Resolves with the ways that one dial has tried. */
  const dial = async (): Promise<readonly string[]> => {
    await new Promise<void>((resolve, reject) => {
      const opened = (): void => resolve(line.close());
      const events = { opened, closed: reject, arriving() {}, received() {} };
      const line = dialer.on(PLAIN_TCP).dial(address, events);
    });
    return ways.splice(0);
  };
  return { changeHost, dial };
}

test("a worker dials the port only if the host says that it has the same network", async (t) => {
  const { changeHost, dial } = await hostWith(t, answer);
  for (const network of ["of another container", undefined]) {
    changeHost(network);
    assert.deepEqual(await dial(), ["directory"]);
  }
  changeHost(networkId());
  assert.ok((await dial()).includes("port"));
});

for (const [fault, atPort] of [
  ["hangs up", (socket: Socket) => void socket.destroy()],
  ["stays silent", () => {}],
] as const) {
  test(`if the port ${fault}, a worker uses the directory until the host changes`, async (t) => {
    const { changeHost, dial } = await hostWith(t, atPort);
    changeHost(networkId());
    assert.deepEqual((await dial()).toSorted(), ["directory", "port"]);
    assert.deepEqual(await dial(), ["directory"]);
    changeHost(networkId());
    assert.deepEqual((await dial()).toSorted(), ["directory", "port"]);
  });
}

test("a host says which network it has", async (t) => {
  const scene = new SharedDirectory(t);
  await scene.start("host");
  const { network } = (await findMember(scene.dir, PATIENT.timeoutMs)) ?? assert.fail();
  assert.deepEqual([typeof network, network], ["string", networkId()]);
});
