/** The page in a real browser, against a fake page server in all its states. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { eventually, sleep } from "@holdfast/testkit";
import type { Page } from "playwright-core";
import { DESKTOP, PHONE, POLL, withoutBrowser } from "./browser.ts";
import type { FakePageServer } from "./fake-page-server.ts";
import { HOSTILE, pastRun } from "./fake-runs.ts";
import { openScene, SCENES } from "./scenes.ts";
import { type Visit, type VisitOptions, visit } from "./tab.ts";

const skip = withoutBrowser;
const STILL = { isStill: true };

/** Revisions and values, newest first. */
const EXPECTED_HISTORY = "6three,5deleted,4two,3\\x00\\xff,2one";

interface SceneVisit extends Visit {
  readonly server: FakePageServer;
}

/** Opens the page in the state of a scene. */
async function open(t: TestContext, name: string, options: VisitOptions = {}): Promise<SceneVisit> {
  const server = await openScene(name);
  t.after(() => server.close());
  return { ...(await visit(t, server.url, options)), server };
}

/** Most scenes have schedules, so the page opens on those. */
async function openKeys(t: TestContext, name: string, options: VisitOptions = {}) {
  const one = await open(t, name, options);
  await one.page.click("#tab-keys");
  return one;
}

async function waitForHeadline(page: Page, headline: RegExp): Promise<void> {
  const text = (): Promise<string | null> => page.textContent("#headline");
  await eventually(`the headline ${headline}`, async () => headline.test((await text()) ?? ""));
}

/** The others differ from the healthy one only below the headline, where other tests look. */
const STATES = Object.entries(SCENES).filter(
  ([name, { headline }]) => name === "healthy" || headline !== SCENES["healthy"]?.headline,
);

for (const [name, scene] of STATES) {
  test(`the page tells the state ${name}`, { skip }, async (t) => {
    const one = await open(t, name);
    const { page, server } = one;
    if (scene.whenShown) {
      await page.waitForSelector("body:not(.loading)");
      scene.whenShown(server);
    }
    await waitForHeadline(page, scene.headline);
    assert.equal((await page.title()).startsWith("Trouble: "), scene.isTrouble === true);
    const icon = await page.getAttribute("#icon", "href");
    assert.equal(icon?.includes("%23d92d20"), scene.isTrouble === true);
    const words = await page.evaluate(() => {
      const labels = Array.from(document.querySelectorAll("[aria-label]"), (one) => one.ariaLabel);
      return `${document.body.textContent} ${labels.join()}`;
    });
    assert.doesNotMatch(words, /\b(node|server)s?\b/i);
    assert.deepEqual(one.errors, []);
  });
}

for (const [name, viewport] of [
  ["healthy", DESKTOP],
  ["seven", DESKTOP],
  ["production", DESKTOP],
  ["healthy", PHONE],
  ["production", PHONE],
] as const) {
  test(`nothing moves while ${name} loads at ${viewport.width} px`, { skip }, async (t) => {
    const one = await open(t, name, { viewport });
    await waitForHeadline(one.page, /agree/);
    await sleep(500);
    assert.deepEqual(await one.shifts(), []);
    assert.deepEqual(one.errors, []);
  });
}

test("killing the leader sends the request and moves nothing", { skip }, async (t) => {
  const one = await open(t, "healthy");
  const { page, server } = one;
  await waitForHeadline(page, /^All three members agree\. Member 2 leads\.$/);
  await page.dblclick("text=Kill the leader");
  await waitForHeadline(page, /took over in 0\.4 s\. Nothing was lost\.$/);
  await page.click("text=Start member 2 now");
  await waitForHeadline(page, /^All three members agree/);
  assert.deepEqual(server.posts, ["/servers/2/kill", "/servers/2/start"]);
  assert.deepEqual(await one.shifts(), []);
  assert.deepEqual(one.errors, []);
});

test("the legend has the colors of the terms that the bars show", { skip }, async (t) => {
  const { page } = await open(t, "leader-killed", STILL);
  await waitForHeadline(page, /took over/);
  const colors = (): Promise<readonly (readonly string[])[]> =>
    page.evaluate(() => {
      const strip = document.querySelector<HTMLCanvasElement>(".leader canvas");
      const row =
        strip?.getContext("2d")?.getImageData(0, strip.height / 2, strip.width, 1).data ?? [];
      const pixels = Array.from({ length: row.length / 4 }, (_, x) =>
        row[4 * x + 3] === 255 ? `rgb(${row.slice(4 * x, 4 * x + 3).join(", ")})` : "",
      );
      const bars = pixels.filter((color, x) => color !== "" && pixels[x + 8] === color);
      const swatches = Array.from(
        document.querySelectorAll(".legend i:is(:not([class]), .in-snapshot)"),
      );
      const legend = swatches.map((one) => getComputedStyle(one).background).join();
      return [[...new Set(bars)], bars.filter((color) => !legend.includes(color))];
    });

  await eventually("bars of two terms", async () => ((await colors())[0]?.length ?? 0) >= 2);

  assert.deepEqual([...new Set((await colors())[1])], []);
});

test("a member that is cut off is not in step, although it lacks nothing", { skip }, async (t) => {
  const { page } = await open(t, "cut-off", STILL);
  await waitForHeadline(page, /Member 3 is missing/);

  const words = await page.locator(".node .ends .small").allTextContents();
  assert.deepEqual(words, ["in step", "in step", "no updates"]);
});

test("a backup takes one line of the events, and names its file on hover", { skip }, async (t) => {
  const { page } = await open(t, "backup", STILL);
  const line = await page.waitForSelector('[data-event="b"] span');

  assert.equal(await line.textContent(), "Member 1 backed up.");
  assert.deepEqual(
    await line.evaluate((it) => [it.clientHeight, it.scrollWidth - it.clientWidth]),
    [20, 0],
  );
  assert.match((await line.getAttribute("title")) ?? "", /backup in backups\/holdfast-/);
  assert.equal(await page.locator('[data-event="s"]').count(), 0);
});

test("every control works from the keyboard", { skip }, async (t) => {
  const one = await open(t, "healthy", STILL);
  const { page, server } = one;
  await waitForHeadline(page, /agree/);
  for (const key of ["3", "c", "c", "p", "p", "k"]) {
    const posts = server.posts.length;
    await page.keyboard.press(key);
    if (key === "3") continue;
    await eventually(`a request after ${key}`, () => server.posts.length > posts);
    const label = server.posts.at(-1)?.split("/").at(-1) ?? "";
    await page.waitForFunction(
      (action) => !document.querySelector(`[data-id="3"] [data-action="${action}"]`),
      label,
      POLL,
    );
  }
  const actions = ["cut-off", "join", "pause", "resume", "kill"];
  assert.deepEqual(
    server.posts,
    actions.map((action) => `/servers/3/${action}`),
  );
  await page.keyboard.press("?");
  assert.ok(await page.isVisible("#shortcuts"));
  await page.keyboard.press("k");
  await page.keyboard.press("Escape");
  assert.ok(!(await page.isVisible("#shortcuts")));
  await page.keyboard.press("/");
  await page.keyboard.type("kpc1?");
  assert.equal(await page.inputValue("#search"), "kpc1?");
  assert.equal(server.posts.length, actions.length);
  assert.deepEqual(one.errors, []);
});

test("keys are created, changed and deleted", { skip }, async (t) => {
  const one = await openKeys(t, "empty", STILL);
  const { page, server } = one;
  await page.fill("#search", "greeting");
  await page.click("#keys button");
  await page.fill("#value", "hello\nworld");
  await page.keyboard.press("Control+Enter");
  await eventually(
    "the new key",
    () => server.store.get("greeting")?.toString() === "hello\nworld",
  );
  await page.waitForSelector("text=Saved on a majority.");
  assert.ok(await page.isDisabled("#save"));
  await page.click("#delete");
  await page.waitForSelector("text=Deleted. Save writes it again.");
  assert.equal(server.store.get("greeting"), undefined);
  await page.click("#save");
  await eventually(
    "the key again",
    () => server.store.get("greeting")?.toString() === "hello\nworld",
  );
  assert.deepEqual(one.errors, []);
});

test("keys of the write test are shown only on request", { skip }, async (t) => {
  const one = await openKeys(t, "empty", STILL);
  const { page, server } = one;
  for (const key of ["~test/1", "~test/2", "~z", "a"]) server.store.put(key, "1");
  const shown = (): Promise<string[]> => page.locator("#keys button").allTextContents();
  await eventually("the other keys", async () => (await shown()).join() === "a,~z");
  await page.fill("#search", "~test/");
  await eventually("all", async () => (await shown()).join() === "~test/new,~test/1,~test/2");
  assert.deepEqual(one.errors, []);
});

test("a value that isn't text can't be changed by accident", { skip }, async (t) => {
  const one = await openKeys(t, "healthy", STILL);
  const { page, server } = one;
  const value = server.store.get("sessions/9");
  assert.ok(value);
  await page.click("text=sessions/9");
  await page.waitForSelector("text=Not text, not editable here.");
  assert.match(await page.inputValue("#value"), /^f0 0d 00 ff/);
  assert.equal(await page.getAttribute("#value", "readonly"), "");
  assert.ok(await page.isDisabled("#save"));
  await page.click("#delete");
  await page.click("#save:enabled");
  await eventually("the same bytes", () => server.store.get("sessions/9")?.equals(value) === true);
  assert.deepEqual(one.errors, []);
});

test("text from the servers and keys are never HTML", { skip }, async (t) => {
  const one = await openKeys(t, "healthy", STILL);
  const { page, server } = one;
  const text = "<img src=x onerror=alert(1)><b>bold</b>";
  server.store.put(text, text);
  server.cluster.events.push({ id: "html", at: Date.now(), node: 1, kind: "trouble", text });
  const trouble = `${text} no leader`;
  server.cluster.patches.set(1, { status: { trouble } });
  await eventually(
    "the event",
    async () => (await page.textContent("#events"))?.includes(text) === true,
  );
  await page.fill("#search", "<img");
  await page.waitForSelector(`#keys [title="${text}"]`);
  assert.match((await page.textContent("#reason")) ?? "", /<img/);
  assert.equal(await page.locator("main img, main b:not(.who b)").count(), 0);
  assert.deepEqual(one.errors, []);
});

test("the history of a key shows deletions, and brings old values back", { skip }, async (t) => {
  const one = await openKeys(t, "empty", STILL);
  const { page, server } = one;
  const binary = Buffer.from("00ff", "hex");
  for (const value of ["one", binary, "two"]) server.store.put("a", value);
  server.store.delete("a");
  server.store.put("a", "three");
  const shown = async (): Promise<string> =>
    (await page.locator("#history li").allTextContents()).join();
  await eventually("the history", async () => (await shown()) === EXPECTED_HISTORY);

  await page.click('#history button:has-text("two")');
  await page.waitForSelector("text=Revision 4. Save makes it the newest.");
  assert.equal(server.store.get("a")?.toString(), "three");
  await page.click("#save:enabled");
  await eventually("the old value", () => server.store.get("a")?.toString() === "two");
  await eventually("the new change", async () => (await shown()).startsWith("7two,"));
  await page.click('#history button:has-text("\\\\x00")');
  await page.click("#save:enabled");
  await eventually("the old bytes", () => server.store.get("a")?.equals(binary) === true);

  server.store.compactedRevision = 8;
  await eventually(
    "where it was compacted",
    async () => (await shown()) === "8\\x00\\xff,Compacted up to revision 8.",
  );
  assert.deepEqual(one.errors, []);
});

test("the tabs work from the keyboard, and a lock leads to its key", { skip }, async (t) => {
  const one = await openKeys(t, "healthy", STILL);
  const { page, server } = one;
  const row = (text: string): Promise<unknown> =>
    page.waitForSelector(`#lines tr:has-text("${text}")`);
  await page.focus("#tab-keys");
  await page.keyboard.press("ArrowRight");
  await row("lock/backup");
  assert.equal(await page.getAttribute("#tab-locks", "aria-selected"), "true");
  assert.equal(await page.getAttribute("#table-panel", "aria-labelledby"), "tab-locks");
  await page.keyboard.press("End");
  await row("No account bob");
  await page.keyboard.press("ArrowLeft");
  await row("config/rate-limit");
  const [first] = server.store.watchers;
  assert.ok(first !== undefined);
  server.store.watchers = [{ ...first, client: "<b>client</b>", events: 5001 }];
  await row("<b>client</b>");
  await row("5,001");
  assert.equal(await page.locator("#lines tr").count(), 1);
  assert.equal(await page.textContent("#table-count"), "1 watcher");
  await page.keyboard.press("ArrowLeft");
  await page.click('#lines button:has-text("lock/order:42")');
  assert.ok(await page.isVisible("#keys-panel"));
  assert.match((await page.textContent("#key-name")) ?? "", /^lock\/order:42\/694d/);
  await page.click("#tab-watchers");
  await page.keyboard.press("/");
  assert.ok(await page.isVisible("#search:focus"));
  assert.deepEqual(one.errors, []);
});

test("a part of the state stays unfolded and keeps the focus while it changes", {
  skip,
}, async (t) => {
  const one = await open(t, "healthy", { ...STILL, viewport: PHONE });
  const { page, server } = one;
  await page.click("#tab-machine");
  await page.waitForSelector('#timers tr:has-text("fee"):has-text("charge(\\"ann\\")")');
  await page.waitForSelector('#timers tr:has-text("Attempt 7: <b>rate</b> is not defined")');
  await page.focus("#state button");
  await page.keyboard.press("Enter");
  await page.waitForSelector('#state li:nth-child(3):has-text("bob")');

  const parts = [{ name: "<i>eve</i>", text: `"${"<b>".repeat(60)}"` }];
  const state = { text: "Object", parts: [{ name: "accounts", text: "Map(1)", parts }] };
  server.store.machine = { ...(server.store.machine ?? assert.fail()), state };

  await page.waitForSelector('#state li:has-text("<i>eve</i>")');
  assert.equal(await page.getAttribute("#state :focus", "aria-expanded"), "true");
  const widths = (selector: string) =>
    page.$eval(selector, (it) => [it.scrollWidth, it.clientWidth]);
  for (const selector of ["html", "#tabs", "#table-panel"]) {
    const [needed, width] = await widths(selector);
    assert.equal(needed, width, selector);
  }
  assert.deepEqual(one.errors, []);
});

test("a changed value appears unless the user has typed", { skip }, async (t) => {
  const one = await openKeys(t, "healthy", STILL);
  const { page, server } = one;
  await page.click("text=users/7/name");
  await page.waitForFunction(() => document.querySelector("textarea")?.value === "Ada", null, POLL);
  server.store.put("users/7/name", "Grace");
  await page.waitForFunction(
    () => document.querySelector("textarea")?.value === "Grace",
    null,
    POLL,
  );
  await page.fill("#value", "Barbara");
  server.store.put("users/7/name", "Edsger");
  await page.waitForSelector("text=Changed by another client.");
  assert.equal(await page.inputValue("#value"), "Barbara");
  server.store.delete("users/7/name");
  await page.waitForSelector("text=Deleted by another client.");
  assert.equal(await page.inputValue("#value"), "Barbara");
  assert.deepEqual(one.errors, []);
});

for (const [colorScheme, viewport] of [
  ["light", DESKTOP],
  ["dark", DESKTOP],
  ["light", { width: 1024, height: 768 }],
  ["dark", PHONE],
] as const) {
  const name = `runs are bars and a table in ${colorScheme} at ${viewport.width} px, with hostile text`;
  test(name, { skip }, async (t) => {
    const { page, errors, server } = await open(t, "runs", { viewport, isStill: true });
    await page.emulateMedia({ colorScheme });
    t.after(() => page.emulateMedia({ colorScheme: null }));
    const overflowing = (): Promise<string[]> =>
      page.$$eval("html, #table-panel, #losses, dialog[open], .past-runs, .bars:not(li *)", (all) =>
        all
          .filter((one) => one.scrollWidth > one.clientWidth + 1)
          .map((one) => one.outerHTML.slice(0, 40)),
      );
    await page.waitForSelector("#lines .bars .old");

    // The rows 0, 1, 3, 9 and 17 of the history: a short run, a longer one, and the other outcomes.
    const [short, long, ...others] = await page.$eval("#lines .bars", (strip) =>
      [0, 1, 3, 9, 17].map((nth) => {
        const bar = strip.children[29 - nth] as Element;
        const { color, height, borderRadius, borderWidth } = getComputedStyle(bar, "::before");
        const shape = [borderRadius, borderWidth, getComputedStyle(bar, "::after").content].join();
        return { color, shape, height: Number.parseFloat(height) };
      }),
    );
    assert.ok(short && long && others[0]);
    assert.ok(short.height < long.height && long.height < others[0].height);
    for (const look of ["color", "shape"] as const)
      assert.equal(new Set([short, long, ...others].map((one) => one[look])).size, 4, look);
    await page.waitForSelector('#lines td:has-text("paused") ~ td button:text-is("Resume")');
    await page.waitForSelector('#losses:has-text("2 leases were lost"):has-text("order:42")');
    assert.deepEqual(await overflowing(), []);

    await page.click("#lines .bars:has(.old)");
    await page.waitForSelector('#runs td[colspan]:has-text("<img src=x")');
    assert.doesNotMatch((await page.textContent("body")) ?? "", /[\u202e\0\r]/);
    assert.deepEqual(await overflowing(), []);
    await page.locator('#runs button:text-is("Retry")').nth(1).dblclick();
    await page.waitForSelector('#runs-outcome:has-text("will be repeated")');
    assert.deepEqual(
      server.jobRequests.filter(({ call }) => call !== "history"),
      [{ call: "retry", name: HOSTILE, dueAt: pastRun(40).dueAt }],
    );
    assert.deepEqual([await page.locator("img").count(), errors], [0, []]);
  });
}

test("on a small phone every tab fits, and a lock's name has a line", { skip }, async (t) => {
  const viewport = { width: 320, height: 640 };
  const { page, errors } = await open(t, "healthy", { viewport, isStill: true });
  const overflowing = (): Promise<string[]> =>
    page.$$eval("html, #table-panel, dialog[open]", (all) =>
      all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.id || one.tagName),
    );

  for (const tab of ["maps", "leases", "watchers", "machine", "keys", "locks"]) {
    await page.click(`#tab-${tab}`);
    await page.waitForSelector(tab === "keys" ? "#value:enabled" : "#lines td");
    assert.deepEqual(await overflowing(), [], tab);
  }
  assert.equal((await page.locator('#lines [title="lock/order:42"]').boundingBox())?.height, 20);
  await page.click("#tab-jobs");
  await page.locator('#lines button:text-is("Run now")').last().click();
  const notice = await page.waitForSelector('#notice:has-text("will run it")');
  const { x, y, width, height } = (await notice.boundingBox()) ?? assert.fail();
  assert.ok(x >= 0 && y >= 0 && x + width <= viewport.width && y + height <= viewport.height);
  assert.deepEqual(await overflowing(), []);
  await page.click("#lines .bars");
  assert.deepEqual([await overflowing(), errors], [[], []]);
});

test("a history is read again only after a change, and keeps the focus", { skip }, async (t) => {
  const { page, server } = await open(t, "runs", STILL);
  const { store, jobRequests } = server;
  await eventually("all are read", () => jobRequests.length === 4);
  await page.waitForSelector("#lines .bars .old");
  await page.focus("#lines .bars");

  const schedules = store.application.schedules ?? assert.fail();
  const first = schedules.first.map((one, nth) => (nth === 0 ? { ...one, runs: 213 } : one));
  store.runs?.set("invoices", [pastRun(0)]);
  store.application = { schedules: { ...schedules, first } };

  await page.waitForSelector("#lines .bars:focus > :only-child");
  assert.deepEqual(jobRequests.slice(4), [{ call: "history", name: "invoices" }]);
});
