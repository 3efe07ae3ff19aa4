/**
 * Members with addresses need a secret. Importing the test kit sets one for this process and its
 * children, so that tests run on the transport that users get. A test may set another.
 */

/** The value of `HOLDFAST_SECRET` in tests. */
export const TEST_SECRET: string = "5ec2e7".repeat(8);

process.env["HOLDFAST_SECRET"] ??= TEST_SECRET;
