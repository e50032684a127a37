import { type TestContext, test } from 'node:test';

const better = process.env['KONTIKI_BETTER_SQLITE'];
const DRIVERS = [
  ['node:sqlite', 'node:sqlite', false],
  ['better-sqlite3', better ?? '', better === undefined && 'use .ci/with better-sqlite3'],
] as const;

/** Runs a test with each driver that is there. */
export function testDrivers(
  title: string,
  body: (driver: string, t: TestContext) => unknown,
): void {
  for (const [name, driver, skip] of DRIVERS)
    test(`${title} (${name})`, { skip }, async (t) => void (await body(driver, t)));
}
