/**
 * Shared by the tests of all packages: golden files, conformance tests for the ports, and writes.
 */

export {
  CertificateAuthority,
  type CertificateFiles,
  type CertificateOptions,
} from "./certificates.ts";
export { type ClockWorld, clockSuite } from "./clock-suite.ts";
export { type DiskUnderTest, diskSuite } from "./disk-suite.ts";
export { eventually, sleep, WAIT_MAX_MS } from "./eventually.ts";
export { freePorts } from "./free-ports.ts";
export { GoldenError, golden } from "./golden.ts";
export { firstEvent, httpCall } from "./http.ts";
export { CLI, INSTALLED } from "./installed.ts";
export { missing, missingOpenssl } from "./missing.ts";
export { type NetworkWorld, networkSuite } from "./network-suite.ts";
export { postText, RawClient } from "./raw-client.ts";
export { receiver } from "./receiver.ts";
export { removeLast } from "./remove-last.ts";
export { withoutStacks } from "./without-stacks.ts";
export { foundedBy, IDENTITY, write } from "./writes.ts";
