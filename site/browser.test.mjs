/**
 * Looks at the built site in Chromium, without a window. Needs `npm run docs` before, and a
 * browser: `/usr/bin/chromium`, or what CHROMIUM names.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { extname, join } from 'node:path';
import { after, before, test } from 'node:test';
import { chromium } from 'playwright-core';
import { REPOSITORY } from '../scripts/lib/files.mjs';

const SITE = join(REPOSITORY, 'site', 'dist');
const BROWSER = process.env.CHROMIUM ?? '/usr/bin/chromium';
const TYPES = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css' };
const skip = existsSync(BROWSER) ? false : `no browser at ${BROWSER}`;

let server;
let browser;
let origin;

before(async () => {
  if (skip !== false) return;
  server = createServer(async ({ url }, response) => {
    const { pathname } = new URL(url, 'http://localhost');
    const path = join(SITE, pathname.endsWith('/') ? `${pathname}index.html` : pathname);
    const type = TYPES[extname(path)] ?? 'application/octet-stream';
    response.writeHead(existsSync(path) ? 200 : 404, { 'content-type': type });
    response.end(existsSync(path) ? await readFile(path) : undefined);
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  origin = `http://127.0.0.1:${server.address().port}`;
  // A sandbox of its own needs rights that containers do not have; the pages are our own.
  browser = await chromium.launch({ executablePath: BROWSER, args: ['--no-sandbox'] });
});

after(async () => {
  await browser?.close();
  server?.close();
});

/** Opens a page in a window of its own; what goes wrong in it fails the test. */
async function open(t, path, options = {}) {
  const context = await browser.newContext({ reducedMotion: 'reduce', ...options });
  context.setDefaultTimeout(120_000);
  const page = await context.newPage();
  const errors = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  t.after(async () => {
    await context.close();
    assert.deepEqual(errors, []);
  });
  await page.goto(`${origin}/${path}`);
  // Vue may take the page over after it has loaded. Until then its buttons ignore a click.
  await page.waitForFunction(() => document.querySelector('#app').__vue_app__ !== undefined);
  return page;
}

/** Lets time pass in a cluster that stands still. */
async function pass(page, ms) {
  const step = page.getByRole('button', { name: '+ 10 ms' });
  await step.evaluate((button, count) => {
    for (let i = 0; i < count; i++) button.click();
  }, ms / 10);
}

/** Name, role, term and log of each server, as the page shows them. */
function servers(page) {
  return page.locator('[data-server]').evaluateAll((rows) =>
    rows.map(({ dataset, children }) => ({
      ...dataset,
      log: [...children[2].children].map(({ textContent, className }) => textContent + className),
    })),
  );
}

async function leader(page) {
  const leaders = (await servers(page)).filter(({ role }) => role === 'leader');
  assert.equal(leaders.length, 1);
  return leaders[0];
}

test('the cluster elects, stores, survives its leader, and is told by its address', {
  skip,
}, async (t) => {
  const page = await open(t, 'cluster.html#seed=3&size=5');
  const press = (id, name) =>
    page.locator(`[data-server=${id}]`).getByRole('button', { name }).click();
  await pass(page, 1000);
  const first = await leader(page);
  await press(first.server, 'Write');
  await pass(page, 300);
  for (const { log } of await servers(page)) assert.equal(log.at(-1), 'w1committed');

  await press(first.server, 'Stop');
  await pass(page, 1000);
  const second = await leader(page);
  assert.ok(Number(second.term) > Number(first.term));

  const other = ['n1', 'n2', 'n3', 'n4', 'n5'].find((id) => id !== second.server);
  const link = [second.server, other].sort().join('-');
  await page.getByRole('button', { name: `Cut ${link}` }).press('Enter');
  await page.getByRole('button', { name: `Restore ${link}` }).waitFor();

  const address = new URL(page.url()).hash;
  assert.match(
    address,
    /^#seed=3&size=5&acts=1000\.write\.n\d,1300\.stop\.n\d,2300\.cut\.n\d-n\d$/,
  );
  const again = await open(t, `cluster.html${address}`);
  await again.getByRole('button', { name: `Restore ${link}` }).waitFor();
  assert.deepEqual(await servers(again), await servers(page));
});

test('the home page has a cluster whose leader can be stopped', { skip }, async (t) => {
  const page = await open(t, '');
  const leaders = page.locator('.server.leader');
  const first = await leaders.getAttribute('aria-label');
  assert.match(first, /^Stop n\d$/);
  await leaders.click();
  await page.getByRole('button', { name: first.replace('Stop', 'Start') }).waitFor();
  assert.notEqual(await leaders.getAttribute('aria-label'), first);
  assert.equal(new URL(page.url()).hash, '');
});

test('the search finds text on any page', { skip }, async (t) => {
  const page = await open(t, '');
  await page.getByRole('button', { name: 'Search' }).first().click();
  await page.getByRole('searchbox').fill('fencing token');
  await page.locator('.result').first().waitFor();
});

for (const [name, viewport] of Object.entries({
  wide: { width: 1366, height: 800 },
  narrow: { width: 360, height: 700 },
})) {
  test(`no page is wider than a ${name} window`, { skip }, async (t) => {
    const page = await open(t, 'guide.html', { viewport });
    const links = page.locator('.vp-doc table a');
    const linked = () => links.evaluateAll((all) => all.map((link) => new URL(link.href).pathname));
    const paths = await linked();
    await page.goto(`${origin}/objectstore/index.html`);
    paths.push(...(await linked()));
    assert.ok(paths.length > 70);
    for (const path of ['/', ...paths]) {
      await page.goto(origin + path);
      const width = await page.evaluate(() => document.documentElement.scrollWidth);
      assert.ok(width <= viewport.width, `${path} is ${width} wide`);
    }
  });
}
