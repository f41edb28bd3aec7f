// Run by TestDashboardInBrowser in integration/, which owns the cluster and its data.
// Usage: node browser-test.js CHROMIUM URL PASSWORD [SCREENSHOT-DIRECTORY]

import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { chromium } from "playwright-core";

const [executablePath, url, password, screenshots] = process.argv.slice(2);
const input = createInterface({ input: process.stdin });
const answers = input[Symbol.asyncIterator]();
const browser = await chromium.launch({ executablePath, args: ["--disable-gpu", "--disable-quic"] });
const desktop = { width: 1280, height: 800 };
const page = await browser.newPage({ viewport: desktop, httpCredentials: { username: "viewer", password } });
page.setDefaultTimeout(60_000);

/** @type {string[]} */
const problems = [];
page.on("pageerror", (error) => problems.push(String(error.stack)));
page.on("request", (request) => request.url().startsWith(url) || problems.push(`request to ${request.url()}`));
page.on("console", (message) => message.text().includes("Content Security Policy") && problems.push(message.text()));

/** @param {string} request an action for the Go test */
async function ask(request) {
  console.log(`@${request}`);
  return String((await answers.next()).value);
}

/** @type {(selector: string, hasText: string | RegExp) => Promise<void>} */
const see = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();

/** @param {string} name */
const open = (name) => page.getByRole("navigation").getByRole("link", { name }).press("Enter");

/** @param {string} name */
async function screenshot(name) {
  if (screenshots) await page.screenshot({ path: `${screenshots}/${name}.png`, fullPage: true });
}

async function overview() {
  const response = await page.goto(url);
  assert.match(response?.headers()["content-security-policy"] ?? "", /default-src 'none'/);
  await see("#banner", /Healthy 3 of 3 nodes up.*tolerates 1 node failure/);
  await see("#nodes", /group \d, registry\s*groups 1, 2, 3/);
  await see("#ring", "16,384");
  await see("#storage", /Lowest free disk[\d.]+ .iB.*Last backup.+ ago/);
  await see("#tiles", /DNS queries\/s\d/);
  await see("#throughput .u-series", /Commands[1-9]/);
  await see("#latency .u-series", /p99\d/);
  await see("#attention h2", "6 problems");
  if (screenshots) await page.waitForTimeout(30_000); // fills the charts
  await screenshot("overview");
}

/** @param {string} view */
async function fitsTheScreen(view) {
  const clipped = await page.locator("html, .scroll").evaluateAll((all) => all.filter((e) => e.scrollWidth > e.clientWidth).length);
  assert.equal(clipped, 0, `${view} scrolls sideways`);
}

async function attention() {
  await see("#attention tr", /paymentsPool serves nobodynone up/);
  await see("#attention tr", /thumbnailsBacklog without workers.*1 ready job/);
  await see("#attention tr", /mailDead letters2 dead/);
  await see("#attention tr", /imagesPaused backlogpaused 1 ready job/);
  await see("#attention tr", /svc:oddPool serves nobodyPICK fails: infinite weight1 up1 with weight 0/);
  assert.equal(await page.locator("#attention tr", { hasText: "backends" }).count(), 0);
  await page.locator("#attention").getByRole("link", { name: "web" }).press("Enter");
  await see("[aria-label='Members'] tr", "10.0.5.1:80"); // beside 300 pools web-N
  await page.getByRole("button", { name: "Next" }).press("Enter");
  await see(".pager", "Page 2");
  const other = page.getByRole("button", { name: "web-" }).last();
  const name = await other.textContent();
  await other.press("Enter");
  await page.reload();
  await see("[aria-label='Members'] h2", new RegExp(`${name}$`));
  await page.goto(`${url}#pools?id=Z29uZQ`);
  await see(".empty", "not found");
  await open("Overview");
  await page.locator("#attention").getByRole("link", { name: "payments" }).press("Enter");
  await see("[aria-label='Members'] tr", "10.0.3.1:80");
  await open("Overview");
  await page.locator("#attention").getByRole("link", { name: "mail" }).press("Enter");
  await see("[aria-label='Dead letters']", "bad-address"); // although bulk-mail is listed first
  await open("Overview");
}

/** Database 2 has a long text in every field. */
async function longTexts() {
  await ask("seed");
  await open("Overview");
  const link = page.locator("#attention tr", { hasText: "serves nobody" }).getByRole("link", { name: "WWWW" });
  await link.waitFor();
  await page.route("**/api/cluster", async (route) => {
    const report = await (await route.fetch()).text();
    await route.fulfill({ body: report.replaceAll("127.0.0.1", "coordd-0.coordd-peers.infrastructure.svc.eu-west-1.cluster.local") });
  });
  await see("#nodes", "cluster.local");
  await screenshot("long-overview");
  await fitsTheScreen("Overview");
  await page.unrouteAll({ behavior: "wait" });
  await link.press("Enter");
  const lastToLoad = { Pools: ["Members"], Locks: ["Locks"], Queues: ["In flight", "Scheduled", "Recent failures", "Dead letters"] };
  for (const [view, lists] of Object.entries(lastToLoad)) {
    if (view !== "Pools") await open(view);
    for (const list of lists) await see(`[aria-label='${list}'] td`, "WWWW");
    await screenshot(`long-${view.toLowerCase()}`);
    await fitsTheScreen(view);
  }
  await page.getByLabel("Database").selectOption("0");
  await open("Leases");
  await page.getByRole("button", { name: "WWWW" }).press("Enter");
  await see("[aria-label='Attachments'] td", "WWWW");
  await screenshot("long-leases");
  await fitsTheScreen("Leases");
}

async function locate() {
  const keys = page.getByLabel("Locate keys");
  await keys.fill("web {web}:a");
  await see("#located-summary", "share group 3 and a slot");
  await keys.fill('"web');
  await see("#locate-notice", "unbalanced quotes");
  assert.equal(await page.locator("#located tr, #marks circle").count(), 0);
  await keys.fill("");
  await page.locator("#locate-notice").waitFor({ state: "hidden" });

  await keys.fill(String.raw`report "<img src=x>\xff" ""`); // stays for the later steps
  await see("#located tr", /report4432group 2(127\.0\.0\.1:\d+ ?){4}$/);
  await see("#located code", String.raw`<img src=x>\xff`);
  await see("#located tr", "(empty string)0group 3");
  assert.equal(await page.locator("#located img").count(), 0);
  assert.equal(await page.locator("#marks circle").count(), 3);
  await screenshot("locate");
}

async function locks() {
  await open("Locks");
  await see("#lists tr", /invoices.*exclusive.*billing-1 held for.*token \d+.*1\. billing-2/);
  await see("#lists code", String.raw`<img src=x>\xff`);
  assert.equal(await page.locator("#lists img").count(), 0);
  await see("#lists tr", /nightly.*job finished/);
  await see("#lists tr", /cache-warmer.*ends with its lease/);
  await screenshot("locks");

  await page.getByLabel("Database").selectOption("1");
  await see(".pager", "Page 1");
  await see("#lists code", "order:");
  const firstRow = page.locator("#lists td").first();
  const first = await firstRow.textContent();
  await page.getByRole("button", { name: "Next" }).press("Enter");
  await see(".pager", "Page 2");
  assert.notEqual(await firstRow.textContent(), first);
  await page.getByRole("button", { name: "Previous" }).press("Enter");
  await see(".pager", "Page 1");
  assert.equal(await firstRow.textContent(), first);

  await page.keyboard.type("/er:299");
  await see("#lists tbody tr:only-child", "order:299");
  await page.getByLabel("Database").selectOption("0");
  await see(".empty", "No locks match");
}

async function poolsAndQueues() {
  await open("Pools");
  await see("#lists tr", /backends2 up1 down/);
  await see("#lists tr", /10\.0\.0\.1:80.*75\.0%75\.0%/);
  await screenshot("pools");
  await see("#lists tr", /frontends1 up/);
  await see("#lists tr", /paymentsnone up1 down1 drained1 failed1 expired/);
  await page.getByRole("button", { name: "payments" }).press("Enter");
  await see("[aria-label='Members'] tr", /10\.0\.3\.1:80 not in the poolfailed: <b>status 503since \d.*failed/);
  await see("[aria-label='Members'] tr", /10\.0\.3\.2:80 not in the poolexpired: its heartbeats stoppedsince \d.*expired/);
  await see("[aria-label='Members'] tr", /10\.0\.3\.3:80 drained: kernel-upgradesince \d.*down: timeoutssince \d.*draineddown/);
  await screenshot("sick-pool");
  await page.getByRole("button", { name: "svc:api" }).press("Enter");
  await see("[aria-label='Members']", /api\.coordd in DNS.*100\.0%–not counted/);
  await page.getByRole("button", { name: "svc:odd" }).press("Enter");
  await see("[aria-label='Members'] tr", /10\.0\.4\.1:80 weight 0/);
  await page.getByLabel("All sets").check();
  await see("#lists tr", /caches1 up/);
  await page.locator("#theme").click();
  await page.locator("html[data-theme=dark]").waitFor();
  await open("Queues");
  await page.getByRole("button", { name: "mail", exact: true }).press("Enter");
  await see("[aria-label='In flight'] tr", /welcome:ann.*mailer-1/);
  await see("[aria-label='Scheduled'] tr", /<i>digest.*daily.*every 1d 0h/);
  await see("[aria-label='Scheduled'] tr", /report.*\d\d:\d\d:00.*left30 7 1 1 \*Europe\/Berlinskipped if pending/);
  await see("[aria-label='Dead letters']", "bad-address");
  await see("[aria-label='Dead letters'] code", /<b>550 no such mailbox\n {4}at send/);
  await see("[aria-label='Recent failures']", "mailer-2");
  await see("[aria-label='Scheduled']", "runs skipped");
  await see("[aria-label='Queues']", "asked");
  await see("[aria-label='Queues'] tr", /mail.*1 failed1 dead-lettered/);
  await see("[aria-label='Queues'] tr", /imagespaused/);
  await screenshot("queues");
}

async function leases() {
  await open("Leases");
  await see("#lists tr", /<b>worker-9.*default.*1h 0m/);
  assert.ok(await page.getByLabel("Database").isHidden());
  await page.getByRole("button", { name: "web-4" }).press("Enter");
  await see("[aria-label='Attachments'] tr", /member.*frontends.*10\.0\.0\.4:80/);
  await see("[aria-label='Attachments'] tr", /lock.*cache-warmer.*web-4/);
  await screenshot("leases");
  await page.keyboard.type("/worker");
  await see("#lists tbody tr:only-child", "worker-9");
  await see("[aria-label='Attachments']", "Nothing is attached");
}

async function narrowScreen() {
  await page.setViewportSize({ width: 375, height: 700 });
  for (const [view, text] of Object.entries({ Locks: "billing-1", Pools: "10.0.0.1:80", Queues: "mail", Leases: "worker-9", Overview: "this node" })) {
    await open(view);
    await see("tr:visible", text);
    await fitsTheScreen(view);
    await screenshot(`narrow-${view.toLowerCase()}`);
  }
  await page.setViewportSize(desktop);
}

/** A user who may not see the banner still learns that the data is old. */
async function withoutStatus() {
  const restricted = await browser.newPage({ viewport: desktop, httpCredentials: { username: "reader", password } });
  restricted.setDefaultTimeout(60_000);
  for (const [view, card] of Object.entries({ overview: "Pools and queues", locks: "Locks", leases: "Attachments" })) {
    await restricted.goto(`${url}#${view}`);
    await restricted.locator(`[aria-label='${card}'] .notice`, { hasText: "Possibly out of date" }).waitFor();
  }
  await restricted.close();
}

async function failures() {
  const leader = await ask("kill");
  await see("#nodes tr", new RegExp(`${leader} down`));
  await see("#banner", "Degraded 2 of 3 nodes up");
  await see("#banner", "coordd cluster remove --addr");
  await see("#ring", "16,384");
  await page.locator("#groups", { hasNotText: leader }).waitFor();
  await see("#located tr", `${leader} down`);
  await screenshot("failover");

  await ask("partition");
  await see("#banner", "Unavailable 1 of 3 nodes up");
  await see("#tiles", /Keys[\d,]+ may be old/);
  await withoutStatus();
  await see("#located tr", "no leader");
  await open("Locks");
  await see("#lists tr", "billing-1");
  await screenshot("no-quorum");
  await open("Overview");
  await page.reload();
  await see("#attention tr", /paymentsPool serves nobody/);
  await screenshot("no-quorum-overview");
  await open("Locks");
  await see("#lists tr", "billing-1");

  await ask("kill");
  await see("#banner", "Disconnected");
  await see("#lists .stale", "billing-1");
  await screenshot("disconnected");
}

try {
  for (const step of [overview, attention, locate, locks, leases, poolsAndQueues, longTexts, narrowScreen, failures]) {
    console.log(`${step.name}, after ${Math.round(process.uptime())} s`);
    await step();
  }
  assert.deepEqual(problems, []);
} catch (error) {
  // If the browser has crashed, reading the page fails too, and must not replace the first error.
  console.log(problems, await page.locator("body").innerText().catch(String));
  throw error;
} finally {
  input.close();
  await browser.close();
}
