import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AnyCommand, execute } from './executor.js';
import { roleFolder } from './folder.test-support.js';
import { CODED_VERSION, FORMAT, isReadable } from './format.js';
import { RELEASE_LEVEL } from './levels.js';

test('an entry from level 3 on makes earlier releases refuse the database (O-94)', async (t) => {
  const database = await roleFolder(t).open();
  const { name } = database.get(FORMAT, '')!;
  let index = 0;
  const versionAfter = async (version: number, apply: AnyCommand['apply'] = () => ({})) => {
    const logged = { version, requestId: `${++index}`, timeMs: 0, method: 'any', args: {} };
    await execute(database, { parse: (args) => args, apply }, logged, { term: 1, index });
    return database.get(FORMAT, '')?.version;
  };
  assert.deepEqual([await versionAfter(1), await versionAfter(2)], [1, 1]);
  for (let level = 3; level <= RELEASE_LEVEL; level++) {
    assert.equal(await versionAfter(level), level);
  }
  // The SCM logs this row with its first shard.
  const coded = { name, version: CODED_VERSION };
  assert.equal(await versionAfter(RELEASE_LEVEL, (tx) => tx.put(FORMAT, '', coded)), RELEASE_LEVEL);
  const reads = (version: number) => isReadable({ name, version }, { name, version: 1 });
  assert.deepEqual([reads(RELEASE_LEVEL), reads(RELEASE_LEVEL + 1)], [true, false]);
});
