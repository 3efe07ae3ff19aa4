/** Shared by tests and benchmarks: processes, golden files, conformance tests for the ports. */

export { bitsFromEnd, crc32, decodeIdentity, FORMATS } from "@holdfast/replica";
export {
  CertificateAuthority,
  type CertificateFiles,
  type CertificateOptions,
} from "./certificates.ts";
export { type ClockWorld, clockSuite } from "./clock-suite.ts";
export { type DiskUnderTest, diskSuite } from "./disk-suite.ts";
export { eventually, sleep, WAIT_MAX_MS } from "./eventually.ts";
export { freeAddresses, freeBasePort, freeMembers, freePorts } from "./free-ports.ts";
export { GoldenError, golden } from "./golden.ts";
export {
  GUIDE_DIR,
  ReaderFolder,
  type ShownCommand,
  shownPattern,
  stepsOf,
} from "./guide-page.ts";
export { firstEvent, httpCall } from "./http.ts";
export { CLI, INSTALLED, installedUrl } from "./installed.ts";
export { LoadClient } from "./load-client.ts";
export { missing, missingOnWindows, missingOpenssl, missingSetuid } from "./missing.ts";
export { holdNetwork, inNetworkOf, isolated, whyNoNamespaces } from "./namespaces.ts";
export { type NetworkWorld, networkSuite } from "./network-suite.ts";
export {
  codeKib,
  type Ended,
  type Exit,
  isAlive,
  killAfter,
  nodeEval,
  Program,
  type ProgramOptions,
  type Running,
  runCli,
  startCli,
} from "./program.ts";
export { ProgramGroup } from "./program-group.ts";
export { postText, RawClient } from "./raw-client.ts";
export { receiver } from "./receiver.ts";
export { TEST_SECRET } from "./secret.ts";
export { Servers, type ServersOptions } from "./servers.ts";
export { leaderAmong, statusAt } from "./status.ts";
export { isIn } from "./store-model/naive-range.ts";
export { keyValueOf, NaiveStore } from "./store-model/naive-store.ts";
export { ThinLink } from "./thin-link.ts";
export { tmpDir } from "./tmp-dir.ts";
export { withoutStacks } from "./without-stacks.ts";
export { foundedBy, IDENTITY, write } from "./writes.ts";
