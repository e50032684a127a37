/** Opens the web console in Chromium for a test: `/usr/bin/chromium`, or what CHROMIUM names. */
import { existsSync } from 'node:fs';
import { after, before } from 'node:test';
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
export async function open(t, url) {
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
    if (new URL(request.url()).origin !== new URL(url).origin) problems.push(request.url());
  });
  await page.goto(url);
  const role = (kind, name) => page.getByRole(kind, { name, exact: typeof name === 'string' });
  const see = (text) => page.getByText(text).first().waitFor();
  return { page, problems, role, see };
}

export async function assertFitsPhone(page) {
  const size = page.viewportSize();
  await page.setViewportSize({ width: 375, height: 700 });
  await eventually('nothing overflows', () =>
    page.evaluate('document.documentElement.scrollWidth <= 375'),
  );
  await page.setViewportSize(size);
}
