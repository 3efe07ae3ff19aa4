/**
 * Drives an ordinary Firefox by Marionette, its own protocol for tests. Playwright needs a patched
 * Firefox, or commands of WebDriver BiDi that Firefox ESR lacks.
 */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import process from "node:process";
import { eventually } from "@holdfast/testkit";
import type { Tab } from "./visitor.ts";

/** Firefox makes no requests of its own: no updates, telemetry or other background connections. */
const OFFLINE = {
  "app.normandy.enabled": false,
  "app.update.disabledForTesting": true,
  "browser.newtabpage.enabled": false,
  "browser.region.network.url": "",
  "browser.safebrowsing.downloads.enabled": false,
  "browser.safebrowsing.malware.enabled": false,
  "browser.safebrowsing.phishing.enabled": false,
  "browser.search.update": false,
  "browser.startup.homepage_override.mstone": "ignore",
  "browser.startup.page": 0,
  "datareporting.healthreport.uploadEnabled": false,
  "datareporting.policy.dataSubmissionEnabled": false,
  "datareporting.usage.uploadEnabled": false,
  "dom.push.connection.enabled": false,
  "extensions.getAddons.cache.enabled": false,
  "extensions.systemAddon.update.enabled": false,
  "extensions.update.enabled": false,
  "media.gmp-manager.updateEnabled": false,
  "network.captive-portal-service.enabled": false,
  "network.connectivity-service.enabled": false,
  "network.dns.disabled": true,
  "network.proxy.type": 0,
  "network.trr.mode": 5,
  "services.settings.server": "data:,#remote-settings-dummy/v1",
  "toolkit.telemetry.enabled": false,
  "toolkit.telemetry.unified": false,
};

/** WebDriver's code for this key. Other keys that are pressed here are characters. */
const ENTER = "\uE007";

type Send = <T>(command: string, parameters: object) => Promise<T>;

/** Runs `use` in a headless Firefox with reduced motion and a temporary profile. */
export async function withFirefox(
  program: string,
  use: (tab: Tab, version: string) => Promise<void>,
): Promise<void> {
  const profile = mkdtempSync(path.join(tmpdir(), "holdfast-firefox-"));
  process.once("exit", () => rmSync(profile, { recursive: true, force: true }));
  const settings = { ...OFFLINE, "marionette.port": 0, "ui.prefersReducedMotion": 1 };
  const lines = Object.entries(settings).map(
    ([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`,
  );
  writeFileSync(path.join(profile, "user.js"), lines.join(""));
  const firefox = spawn(program, ["--headless", "--marionette", "--profile", profile], {
    stdio: "ignore",
    // Otherwise a release of Firefox ignores `services.settings.server`.
    env: { ...process.env, MOZ_REMOTE_SETTINGS_DEVTOOLS: "1" },
  });
  await once(firefox, "spawn");
  const exited = once(firefox, "exit");
  try {
    const file = path.join(profile, "MarionetteActivePort");
    const port = (): number => (existsSync(file) ? Number(readFileSync(file, "utf8")) : 0);
    await eventually("Firefox listens", () => port() > 0);
    const send = await greet(connect(port(), "127.0.0.1"));
    const { capabilities } = await send<{ capabilities: { browserVersion: string } }>(
      "NewSession",
      {},
    );
    await use(tabOf(send), capabilities.browserVersion);
  } finally {
    firefox.kill();
    await exited;
  }
}

function tabOf(send: Send): Tab {
  return {
    goto: (url) => send("Navigate", { url }),
    async evaluate<R>(run: (text: string) => R | Promise<R>, text: string): Promise<R> {
      const script = `return (${run})(...arguments)`;
      return (await send<{ value: R }>("ExecuteScript", { script, args: [text] })).value;
    },
    keyboard: {
      press(key) {
        const value = key === "Enter" ? ENTER : key;
        const actions = ["keyDown", "keyUp"].map((type) => ({ type, value }));
        return send("PerformActions", { actions: [{ type: "key", id: "keyboard", actions }] });
      },
    },
  };
}

/** Takes one command at a time. */
async function greet(socket: Socket): Promise<Send> {
  const messages = messagesOf(socket);
  await messages.next();
  return async (command, parameters) => {
    const json = JSON.stringify([0, 1, `WebDriver:${command}`, parameters]);
    socket.write(`${Buffer.byteLength(json)}:${json}`);
    const { value, done } = await messages.next();
    if (done) throw new Error(`Firefox has ended during ${command}`);
    const [, , error, result] = JSON.parse(value);
    if (error !== null) throw new Error(`${command} has failed in Firefox: ${error.message}`);
    return result;
  };
}

/** A message is its length in bytes, a colon and JSON. */
async function* messagesOf(socket: Socket): AsyncGenerator<string, void> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk]);
    const from = bytes.indexOf(":") + 1;
    if (from === 0 || bytes.length < from + Number.parseInt(bytes.toString(), 10)) continue;
    yield bytes.toString("utf8", from);
    bytes = Buffer.alloc(0);
  }
}
