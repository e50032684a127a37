import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { MIB, OFS, sharedLab } from './lab.js';

describe("Ozone's and Hadoop's load generators", () => {
  const shared = sharedLab(3);

  it('freon writes keys with ockg, and validates them with ockv', async () => {
    const lab = shared();
    const keys = ['-v', 'vol', '-b', 'freon', '-p', 'load', '-n', '60', '-t', '4'];
    for (const args of [['ockg', '--size', '20KB'], ['ockv']]) {
      const { stdout, stderr } = await lab.run('freon', [...args, ...keys]);
      assert.match(stdout + stderr, /Failures: 0\b/);
      assert.match(stdout + stderr, /Successful executions: 60\b/);
    }
    assert.equal((await lab.store.getBucket('/vol/freon')).usedBytes, 60 * 20 * 1024);
  });

  it('TestDFSIO writes and reads', async () => {
    const lab = shared();
    await lab.store.createBucket('/s3v/dfsio', { layout: 'directories' });
    for (const mode of ['-write', '-read']) {
      const result = lab.path();
      await lab.run('dfsio', [
        ...['-fs', `${OFS}/`, '-Dtest.build.data=/s3v/dfsio/run', mode],
        ...['-nrFiles', '2', '-size', '20MB', '-resFile', result],
      ]);
      assert.match(readFileSync(result, 'utf8'), /Total MBytes processed: 40\b/);
    }
    assert.equal((await lab.store.head('/s3v/dfsio', 'run/io_data/test_io_1'))?.size, 20 * MIB);
  });
});
