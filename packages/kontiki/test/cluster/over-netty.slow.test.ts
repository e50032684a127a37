/** A selection of the cluster tests, over Netty RPC. `npm run test:netty` runs all of them. */
import { describe } from 'node:test';

process.env['KONTIKI_TEST_RPC'] = 'netty';

for (const file of [
  'membership/group-identity',
  'membership/misrouting',
  'read/read-indices',
  'snapshot/multi-file',
]) {
  describe(`${file} over Netty RPC`, () => import(`./${file}.test.js`));
}
