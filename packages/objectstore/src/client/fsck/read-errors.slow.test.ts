/** A read error is no proof of a loss (O-29g). */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { inProcessCluster, WAIT_MS } from '../../node/test/cluster.test-support.js';
import { blockFilesIn } from '../../node/test/mistakes.test-support.js';

/** Permissions do not hold root back, so a folder takes the file's place. Reads give EISDIR. */
async function makeUnreadable(file: string, aside: string): Promise<() => Promise<void>> {
  await rename(file, aside);
  await mkdir(file);
  return async () => {
    await rm(file, { recursive: true });
    await rename(aside, file);
  };
}

async function storeWithKey(redundancy: 'rs-2-1' | undefined) {
  const cluster = await inProcessCluster(1, { scm: { settings: { heartbeatMs: 100 } } });
  const disks = (redundancy ? ['a', 'b', 'c'] : ['a']).map((n) => `${cluster.directoryOf(0)}-${n}`);
  const options = { disks, buckets: ['own'], ...(redundancy && { redundancy }) };
  const { client } = await cluster.start(0, options);
  const bytes = randomBytes(3 << 20);
  await client.put('own', 'key', bytes);
  const files = (await Promise.all(disks.map(blockFilesIn))).flat();
  const hide = (n: number) => makeUnreadable(files[n]!, `${cluster.directoryOf(0)}-aside-${n}`);
  return {
    client,
    bytes,
    files,
    hide,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

const REFUSAL = {
  reason: 'PreconditionFailed',
  message: /1 key whose bytes may be intact.*EISDIR.*--accept-read-errors\. Nothing was deleted/,
};

for (const redundancy of [undefined, 'rs-2-1'] as const) {
  test(`a repair keeps an unreadable key, with ${redundancy ?? 'a replica'}`, async () => {
    await using store = await storeWithKey(redundancy);
    const { client, files } = store;
    const undo = await Promise.all(files.map((_, n) => store.hide(n)));
    assert.match((await client.admin.fsck()).lostKeys[0]!.readError!, /EISDIR/);
    const plan = await client.admin.repair({ confirm: () => false });
    assert.match(plan.lostKeys[0]!.readError!, /EISDIR/);
    await assert.rejects(client.admin.repair({ confirm: () => true }), REFUSAL);
    await assert.rejects(
      client.admin.repair({ confirm: () => true, recordsLosses: true }),
      REFUSAL,
    );
    for (const one of undo) await one();
    await eventually('a clean fsck', async () => (await client.admin.fsck()).isHealthy, WAIT_MS);
    assert.ok(store.bytes.equals(await client.getBytes('own', 'key')));
  });
}

test('one unreadable piece beside a damaged one needs consent, which deletes the key', async () => {
  await using store = await storeWithKey('rs-2-1');
  const { client, files } = store;
  await store.hide(0);
  await writeFile(files[1]!, (await readFile(files[1]!)).fill(0, 0, 100));
  await assert.rejects(client.admin.repair({ confirm: () => true }), REFUSAL);
  const { lostKeys } = await client.admin.repair({ confirm: () => true, acceptsReadErrors: true });
  assert.deepEqual(
    lostKeys.map(({ key }) => key),
    ['key'],
  );
  await assert.rejects(client.getBytes('own', 'key'), { reason: 'NoSuchKey' });
});

test('a read error that appears after the confirmation needs consent too', async () => {
  await using store = await storeWithKey(undefined);
  const { client, files } = store;
  await rm(files[0]!);
  const repaired = client.admin.repair({
    async confirm({ lostKeys }) {
      assert.deepEqual(
        lostKeys.map(({ readError }) => readError),
        [undefined],
      );
      await mkdir(files[0]!);
      return true;
    },
  });
  await assert.rejects(repaired, REFUSAL);
});
