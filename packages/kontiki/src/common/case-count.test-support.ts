/** How many cases a random test tries: `full` in `npm run test:long`, and `quick` otherwise. */
export function caseCount(quick: number, full: number): number {
  return process.env['KONTIKI_TEST_LONG'] === '1' ? full : quick;
}
