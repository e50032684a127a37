import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numberKey } from '../db/keys.js';
import { newBucket, stillOm, written } from './fixture.test-support.js';
import { recountUsage } from './recount-usage.js';
import { KEYS, USAGE } from './state/tables.js';

const owner = 'ann';

/** Directories, versions, a delete marker and an unfinished upload. */
async function fill() {
  const om = await stillOm();
  const tree = await newBucket(om, 'directories');
  const flat = await newBucket(om, 'flat', { versioning: 'enabled' });
  for (const key of ['a/b/one', 'a/b/two', 'a/three', 'four']) await tree.put(key);
  for (const key of ['old', 'old', 'deleted', 'folder/']) await flat.put(key);
  await flat.delete('deleted');
  const upload = { ...flat.ref, key: 'unfinished', owner };
  const { uploadId } = await om.call('createMultipartUpload', upload);
  const data = await written(om, 77);
  await om.call('commitPart', {
    ...flat.ref,
    key: upload.key,
    uploadId,
    partNumber: 1,
    etag: 'e',
    data,
  });
  return Object.assign(om, { tree });
}

test('the usage of an intact OM is counted as it was kept', async () => {
  await using om = await fill();
  const kept = await om.database.all(USAGE);
  om.database.write((tx) => {
    for (const [key] of kept) tx.delete(USAGE, key);
  });
  await recountUsage(om.database);
  assert.deepEqual(await om.database.all(USAGE), kept);
  assert.equal((await om.call('getStatistics', {})).keys, 8);
});

test('a directory whose keys are lost can be deleted after the recount (O-137a)', async () => {
  await using om = await fill();
  const lost = (await om.database.all(KEYS)).filter(([key]) => /(one|two)$/.test(key));
  om.database.write((tx) => {
    for (const [key] of lost) tx.delete(KEYS, key);
  });
  const remove = async () => JSON.stringify(await om.tree.delete('a/b'));
  assert.match(await remove(), /DirectoryNotEmpty/);
  await recountUsage(om.database);
  assert.doesNotMatch(await remove(), /DirectoryNotEmpty/);
  assert.equal((await om.call('getStatistics', {})).keys, 6);
});

test('an outdated row that makes a directory its own child is not followed', async () => {
  await using om = await fill();
  const [[, row]] = (await om.database.all(KEYS)).filter(([, one]) => one.kind === 'directory');
  om.database.write((tx) => tx.put(KEYS, `${numberKey(row.id)}loop`, row));
  await recountUsage(om.database);
  assert.equal((await om.call('getStatistics', {})).keys, 8);
});
