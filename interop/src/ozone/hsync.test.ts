import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { eventually } from 'kontiki/testing';
import type { Driver } from './driver.js';
import { MIB, OFS, sharedLab } from './lab.js';

const HSYNC = { 'ozone.client.hbase.enhancements.allowed': true, 'ozone.fs.hsync.enabled': true };
const BUCKET = '/s3v/logs';
const WAIT_MS = 120_000;

describe("hsync and lease recovery with Ozone's client", () => {
  const shared = sharedLab(3, ['--set', 'om.leaseSoftLimitMs=0']);
  const at = (key: string): string => `${OFS}${BUCKET}/${key}`;
  let writer: Driver;
  before(async () => {
    [writer] = await Promise.all([
      shared().startDriver(HSYNC),
      shared().ok('fs', '-mkdir', '-p', at('')),
    ]);
  });
  after(() => writer?.kill());

  /** Writes records with an hsync after each. */
  async function sync(count: number, recordBytes: number): Promise<Buffer> {
    const { path, bytes } = shared().file(count * recordBytes);
    await writer.ok('sync-each', path, String(recordBytes));
    return bytes;
  }

  it('shows each sync to readers, across blocks, and refuses a rename', async () => {
    const lab = shared();
    await writer.ok('open', at('grows'));
    let bytes = Buffer.alloc(0);
    for (const recordBytes of [3, 1000, 9 * MIB, 5]) {
      bytes = Buffer.concat([bytes, await sync(2, recordBytes)]);
      await lab.expectKey(BUCKET, 'grows', bytes);
    }
    assert.equal(await lab.ok('is-closed', at('grows')), 'false');
    assert.match(await lab.fails('sh', 'key', 'rename', BUCKET, 'grows', 'b'), /RENAME_OPEN_FILE/);
    await writer.ok('close');
    assert.equal(await lab.ok('is-closed', at('grows')), 'true');
    await lab.expectKey(BUCKET, 'grows', bytes);
  });

  it('goes on in further blocks after many small syncs', async (t) => {
    await writer.ok('open', at('many'));
    const parts: Buffer[] = [];
    for (let round = 0; round < 4; round++) {
      const startMs = performance.now();
      parts.push(await sync(520, 20));
      t.diagnostic(`520 syncs took ${Math.round(performance.now() - startMs)} ms`);
    }
    await shared().expectKey(BUCKET, 'many', Buffer.concat(parts));
    await writer.ok('close');
    const { ozoneKeyLocations } = JSON.parse(
      await shared().ok('sh', 'key', 'info', `${BUCKET}/many`),
    );
    assert.equal(ozoneKeyLocations.length, 5);
  });

  it('refuses the writer of a recovered file, also in a renamed directory', async () => {
    const lab = shared();
    await writer.ok('open', at('wal/1'));
    const bytes = await sync(3, 100);
    await lab.ok('fs', '-mv', at('wal'), at('wal-splitting'));
    assert.equal(await lab.ok('recover-lease', at('wal-splitting/1')), 'true');
    assert.match(await writer.fails('sync-each', lab.file(9).path, '9'), /KEY_NOT_FOUND/);
    await lab.expectKey(BUCKET, 'wal-splitting/1', bytes);
  });

  it('recovers what a killed writer has synced, without a node', async () => {
    const lab = shared();
    await writer.ok('open', at('orphan'));
    const bytes = await sync(5, 700);
    const leader = await lab.omLeader();
    await Promise.all([writer.kill(), leader.kill()]);
    assert.equal(await lab.ok('recover-lease', at('orphan')), 'true');
    assert.equal(await lab.ok('is-closed', at('orphan')), 'true');
    await lab.expectKey(BUCKET, 'orphan', bytes);
    await leader.start();
    const isHealthy = async () => (await lab.store.admin.fsck({ verify: true })).isHealthy;
    await eventually('fsck is content', isHealthy, WAIT_MS);
  });
});
