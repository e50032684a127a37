/** Opens the web console in Chromium for a test: `/usr/bin/chromium`, or what CHROMIUM names. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { after, before } from 'node:test';
import axe from 'axe-core';
import { eventually } from 'kontiki/testing';
import { chromium } from 'playwright-core';

const BROWSER = process.env.CHROMIUM ?? '/usr/bin/chromium';
export const WAIT_MS = 120_000;
export const options = {
  skip: !existsSync(BROWSER) && `no browser at ${BROWSER}`,
  timeout: 400_000,
};
export const MARKUP = '<img src=x onerror=alert(1)>';

let browser;

/** Runs one browser for the tests of the calling file. */
export function useBrowser() {
  before(async () => {
    if (options.skip) return;
    // A sandbox of its own needs rights that containers do not have; the pages are our own.
    browser = await chromium.launch({ executablePath: BROWSER, args: ['--no-sandbox'] });
  });
  after(() => browser?.close());
}

/** A window of its own. `problems` collects script errors, alerts and foreign requests. */
export async function open(t, url, ...otherUrls) {
  const context = await browser.newContext({ reducedMotion: 'reduce' });
  context.setDefaultTimeout(WAIT_MS);
  t.after(() => context.close());
  const page = await context.newPage();
  const problems = [];
  page.on('pageerror', ({ message }) => problems.push(message));
  page.on('dialog', (dialog) => {
    problems.push(`a dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on('console', (message) => {
    if (/Content Security Policy|Trusted/.test(message.text())) problems.push(message.text());
  });
  page.on('request', (request) => {
    const isExpected = [url, ...otherUrls].some(
      (one) => new URL(one).origin === new URL(request.url()).origin,
    );
    // The viewer of PDF and the controls of media are the browser's own.
    if (!isExpected && !/^(chrome|data:)/.test(request.url())) problems.push(request.url());
  });
  await page.goto(url);
  const role = (kind, name) => page.getByRole(kind, { name, exact: typeof name === 'string' });
  const see = (text) => page.getByText(text).first().waitFor();
  const submit = async () => {
    await role('dialog').locator('[type=submit]').click();
    await role('dialog').waitFor({ state: 'hidden' });
  };
  const logIn = async ({ accessKeyId, secretAccessKey }) => {
    await page.getByLabel('Access key').fill(accessKeyId);
    await page.getByLabel('Secret key').fill(secretAccessKey);
    await page.keyboard.press('Enter');
    await role('button', 'Log out').waitFor();
  };
  return { page, problems, role, see, submit, logIn, inspect: (name) => inspect(page, name) };
}

export async function assertFitsPhone(page) {
  const size = page.viewportSize();
  await page.setViewportSize({ width: 375, height: 700 });
  await eventually('nothing overflows', () =>
    page.evaluate('document.documentElement.scrollWidth <= 375'),
  );
  await page.setViewportSize(size);
}

/** Runs axe, wide and light, then narrow and dark. KONTIKI_TEST_SCREENSHOTS may name a folder. */
async function inspect(page, name) {
  const size = page.viewportSize();
  await page.getByText('Loading…').first().waitFor({ state: 'hidden' });
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(axe.source);
  for (const [width, colorScheme] of [
    [375, 'dark'],
    [size.width, 'light'],
  ]) {
    await page.setViewportSize({ ...size, width });
    await page.emulateMedia({ colorScheme });
    await eventually(`${name} fits`, () =>
      page.evaluate(`document.documentElement.scrollWidth <= ${width}`),
    );
    const folder = process.env.KONTIKI_TEST_SCREENSHOTS;
    if (folder) await page.screenshot({ path: `${folder}/${name}-${width}.png` });
    const { violations } = await page.evaluate(
      "axe.run({ iframes: false, preload: false, resultTypes: ['violations'] })",
    );
    assert.deepEqual(
      violations.map(
        ({ id, nodes }) => `${name}, ${id}: ${nodes[0].html} ${nodes[0].failureSummary}`,
      ),
      [],
    );
  }
}
