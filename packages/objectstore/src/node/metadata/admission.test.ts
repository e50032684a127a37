import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { filesIn, mountOver, ON_LINUX } from '../../drive/late-mount.test-support.js';
import { blankStamp, encodeStamp } from '../../mirror/roster.js';
import { ThreadDrives } from '../gateway/thread-drives.js';
import { machinePlatform } from '../platform.js';
import { diskOf, mirrored, OWN, recordOf } from './new-copy.test-support.js';

const OTHER = '22222222-2222-4222-8222-222222222222';
const REFUSAL = new RegExp(`it belongs to the node ${OTHER}`);

const RECORD = JSON.stringify({ formatVersion: 1, ...recordOf(OTHER) });
const FOREIGN_DISK = {
  ...diskOf(OTHER),
  'metadata/node.json': RECORD,
  'metadata/mirror.json': Buffer.from(
    encodeStamp({ ...blankStamp(OTHER), placeId: 'p' }),
  ).toString(),
};

test('a disk of another store gets no copy of the metadata (O-80d)', async () => {
  await using bed = await mirrored();
  const foreign = mountOver(bed.disk, FOREIGN_DISK);
  await rejects(bed.copyTo(bed.place), REFUSAL);
  deepEqual(filesIn(bed.disk), foreign);
});

test(
  'a drive that is mounted just after the check of its disk is not changed',
  ON_LINUX,
  async () => {
    await using bed = await mirrored();
    let foreign = {};
    bed.owner.ownsDisk = () => {
      foreign = mountOver(bed.disk, FOREIGN_DISK);
      return true;
    };
    await rejects(bed.copyTo(bed.place), /another directory is there/);
    deepEqual(filesIn(bed.disk), foreign);
  },
);

test('a start does not lock a drive that was mounted since it read that path', async () => {
  await using bed = await mirrored();
  const foreign = mountOver(bed.disk, FOREIGN_DISK);
  await rejects(bed.place.lock(), /another directory is there/);
  deepEqual(filesIn(bed.disk), foreign);
});

test('the --dir of another store is not set aside', async () => {
  await using bed = await mirrored();
  const { copies, places } = bed.mirror;
  await bed.copyTo(bed.place);
  const foreign = mountOver(bed.directory, { 'node.json': RECORD });
  await copies.retire(places.directory!);
  await rejects(bed.copyTo(places.directory!), REFUSAL);
  deepEqual(filesIn(bed.directory), foreign);
});

test('the files and databases of a current copy stay on their drive', ON_LINUX, async () => {
  await using bed = await mirrored();
  const rows = await bed.mirror.engine.create(`${bed.directory}/om/db`, bed.mirror.fileSystem);
  const foreign = mountOver(bed.directory, { 'node.json': RECORD, 'om/db/000003.log': 'rows' });
  await bed.node.save(recordOf(OWN));
  // LevelDB begins a new log after 4 MiB.
  for (let n = 0; n < 6; n++) await rows.write(new Map([[`key${n}`, 'x'.repeat(2 ** 20)]]));
  await rows.close();
  deepEqual(Object.keys(filesIn(bed.directory)), Object.keys(foreign));
  deepEqual(filesIn(bed.directory), foreign);
  const names = Object.keys(filesIn(`${bed.directory}.hidden/om/db`));
  ok(
    names.some((name) => /^\d+\.log$/.test(name) && name !== '000003.log'),
    `${names}`,
  );
});

test('a gateway thread spools only in the folder that its node holds', async () => {
  await using bed = await mirrored();
  const { directory, folderId } = bed.mirror.scratch;
  const drives = new ThreadDrives({
    ...machinePlatform(),
    timeoutMs: 600_000,
    conditions: () => ({ threads: 1 }),
  });
  const spool = drives.spool(1, () => ({ spoolDirectory: directory, spoolFolderId: folderId }));
  const open = () => spool!.fileSystem.open(`${directory}/s3-spool`, 'w+');
  const file = await open();
  await file.writev([Buffer.from('slow')], 0).finally(() => file.close());
  mountOver(directory, { 's3-spool-1': 'foreign' });
  await rejects(open(), /another directory is there/);
  equal(filesIn(directory)['s3-spool-1'], 'foreign');
});
