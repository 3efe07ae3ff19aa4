/** A browser chooses HTTP/2 on a port with TLS. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { serve } from "@holdfast/server";
import { missing, tmpDir } from "@holdfast/testkit";
import { open } from "holdfast";
import { DESKTOP, launch, withoutBrowser } from "./browser.ts";

const log = { debug() {}, info() {}, warn() {}, error() {} };

/** Chromium doesn't take the Ed25519 keys of `CertificateAuthority`. */
const NEW_CERTIFICATE =
  "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=page " +
  "-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out certificate.pem";

test("the page loads, follows the cluster and writes over HTTP/2, with many cookies", {
  skip: withoutBrowser || missing("openssl"),
}, async (t) => {
  const cwd = tmpDir(t);
  execFileSync("openssl", NEW_CERTIFICATE.split(" "), { cwd, stdio: "ignore" });
  const clientTls = {
    certificateFile: join(cwd, "certificate.pem"),
    keyFile: join(cwd, "key.pem"),
  };
  const member = await open({ dir: join(cwd, "data"), log });
  t.after(() => member.close());
  await member.kv.put("greeting", "hello");
  const { address } = await serve(member, { listen: "https://127.0.0.1:0", clientTls });
  const url = `https://${address}`;
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage({ ignoreHTTPSErrors: true, viewport: DESKTOP });
  page.setDefaultTimeout(120_000);
  await page.emulateMedia({ reducedMotion: "reduce" });
  const errors: string[] = [];
  page.on("pageerror", ({ message }) => errors.push(message));
  const cookies = Array.from({ length: 150 }, (_, at) => ({ name: `c${at}`, value: "v", url }));
  await page.context().addCookies(cookies);

  await page.goto(url);
  // This resets the streams of the first visit.
  await page.reload();
  await page.click("#tab-keys");
  await page.click('#keys button:has-text("greeting")');
  await page.waitForSelector('#history button:has-text("hello")');
  await page.fill("#value", "hi");
  await page.click("#save:enabled");
  await page.waitForSelector("text=Saved on a majority.");
  await member.kv.put("later", "news");
  await page.waitForSelector('#keys button:has-text("later")');

  assert.equal((await member.kv.get("greeting"))?.value, "hi");
  const protocols = await page.evaluate(() =>
    (performance.getEntriesByType("resource") as PerformanceResourceTiming[])
      .filter(({ responseStatus }) => responseStatus > 0)
      .map(({ nextHopProtocol }) => nextHopProtocol),
  );
  assert.deepEqual([[...new Set(protocols)], errors], [["h2"], []]);
});
