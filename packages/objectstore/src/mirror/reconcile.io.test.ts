import { deepEqual, equal, rejects } from 'node:assert/strict';
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { filesOf } from '../db/engine/files.test-support.js';
import { failingReads } from '../drive/read-errors.test-support.js';
import { inProcessCluster } from '../node/test/cluster.test-support.js';
import { machineFileSystem } from '../rpc/file-system.js';
import { reconcile } from './reconcile.js';

/** Two copies of the OM's log. The second is longer, and `codeFor` fails its reads. */
async function setUp() {
  const cluster = await inProcessCluster(1);
  const directory = cluster.directoryOf(0);
  for (const name of ['short', 'long']) {
    await (await cluster.start(0)).client.createBucket(name);
    await cluster.stop(0);
    cpSync(`${directory}/om/raft`, `${directory}/${name}/om/raft`, { recursive: true });
  }
  const [short, long] = [`${directory}/short`, `${directory}/long`];
  const longer = filesOf(`${long}/om/raft`);
  /** Resolves to the number of copies that are left. */
  const run = async (codeFor: (reads: number) => string | undefined, file = '/log_inprogress') => {
    let reads = 0;
    const isHit = (path: string) => path.startsWith(long) && path.includes(file);
    const fs = failingReads(machineFileSystem(), (path) =>
      isHit(path) ? codeFor(reads++) : undefined,
    );
    const copies = {
      members: [short, long].map((path) => ({ path, fs })),
      async onEach(operation) {
        for (const place of copies.members) await operation(place).catch(() => copies.drop(place));
      },
      drop(place) {
        copies.members = copies.members.filter((one) => one !== place);
      },
    };
    await reconcile(copies as never, async () => true, NULL_LOGGER);
    return copies.members.length;
  };
  const putBack = (): void => {
    rmSync(`${long}/om/raft`, { recursive: true });
    cpSync(`${directory}/om/raft`, `${long}/om/raft`, { recursive: true });
  };
  return { [Symbol.asyncDispose]: cluster[Symbol.asyncDispose], short, long, longer, run, putBack };
}

/** The reads that take the digest of a small file. */
const DIGEST_READS = 2;

test('an unreadable log is kept aside three times, and then left in place (O-86e)', async () => {
  await using bed = await setUp();
  for (const number of [1, 2, 3]) {
    equal(await bed.run((reads) => (number > 1 || reads >= DIGEST_READS ? 'EIO' : undefined)), 2);
    deepEqual(filesOf(`${bed.long}/om/raft.corrupt-${number}`), bed.longer);
    deepEqual(filesOf(`${bed.long}/om/raft`), filesOf(`${bed.short}/om/raft`));
    bed.putBack();
  }
  equal(await bed.run(() => 'EIO'), 1);
  deepEqual(filesOf(`${bed.long}/om/raft`), bed.longer);
  equal(readdirSync(`${bed.long}/om`).length, 4);
});

for (const file of ['lineage', 'raft-meta']) {
  for (const isZeroed of [false, true]) {
    const how = isZeroed ? 'zeroed' : 'unreadable';
    test(`the longer log wins although its ${file} is ${how} (O-86f)`, async () => {
      await using bed = await setUp();
      const [group] = readdirSync(`${bed.long}/om/raft`).filter((name) => name.includes('-'));
      const [short, long] = [bed.short, bed.long].map((copy) => `${copy}/om/raft/${group}/current`);
      // A current copy has the same term, also if its log has lost its end.
      cpSync(`${long}/raft-meta`, `${short}/raft-meta`);
      const segmentsOf = (folder) => [...filesOf(folder)].filter(([name]) => /log_/.test(name));
      const longer = segmentsOf(long);
      if (isZeroed) writeFileSync(`${long}/${file}`, Buffer.alloc(512));
      equal(await bed.run(() => (isZeroed ? undefined : 'EIO'), `/current/${file}`), 2);
      deepEqual(segmentsOf(short), longer);
      deepEqual(filesOf(long), filesOf(short));
    });
  }
}

test('one read error does not make the longer log lose (O-86e)', async () => {
  await using bed = await setUp();
  await bed.run((reads) => (reads === DIGEST_READS ? 'EIO' : undefined));
  deepEqual(filesOf(`${bed.short}/om/raft`), bed.longer);
});

test('a process that is out of descriptors replaces no log (O-86e)', async () => {
  await using bed = await setUp();
  await rejects(
    bed.run((reads) => (reads >= DIGEST_READS ? 'EMFILE' : undefined)),
    { code: 'EMFILE' },
  );
  deepEqual(filesOf(`${bed.long}/om/raft`), bed.longer);
});
