/** Each of these takes out one rule of the datanode. */
import type { Row } from '../fixes.js';

export const DATANODE_ROWS: readonly Row[] = [
  [
    'a pack with the only readable copy is removed',
    'datanode/storage/deletion.ts',
    'container.row.isCorrupt === true',
    'false',
  ],
  [
    'a datanode serves bytes that fail their checksums',
    'datanode/storage/open-block.ts',
    'count === data.length && matchesChunk(chunk, data)',
    'count === data.length',
  ],
  [
    'a read accepts another block with the same id',
    'datanode/read/read-requests.ts',
    'digest === (block.whole?.digest ?? digestOf(block.chunks))',
    'true',
  ],
  [
    'a replica is trimmed without reading those that stay',
    'datanode/commands.ts',
    'judge(this.#proofs.get(container), container, { kept, nowMs })',
    "'delete'",
  ],
  [
    'the log goes although its disk is absent',
    'datanode/write/pipelines.ts',
    "this.#deps.store.unclosed(id).filter((one) => one.row.state === 'open' && one.isAbsent)",
    '[]',
  ],
  [
    'an old index is trusted with a newer disk',
    'datanode/storage/disk-scan.ts',
    'await isInStep(this.#environment, disk)',
    'true',
  ],
  [
    'a start gives the disks no new mark',
    'datanode/storage/store.ts',
    'this.disks.renewMarks()',
    'Promise.resolve()',
  ],
  [
    'a disk gets its new mark before the index lists it',
    'datanode/disk/disk-marks.ts',
    '[old, next]',
    '[old]',
  ],
  [
    'a restored index is not compared with the disks',
    'datanode/storage/index-restore.ts',
    'records.get(localId) ?? rotten',
    'old.record',
  ],
  [
    'a block above 256 KiB is not fsynced in its pack',
    'datanode/storage/packs.ts',
    'placed.some(({ index }) => index > 0)',
    'placed.some(({ index }) => index > 0) && active.sizeBytes - start < 256 * 1024',
  ],
  [
    'a log goes for a seal that is not durable',
    'datanode/write/pipelines.ts',
    'member.isWaiting = isWaiting',
    'member.isWaiting = this.#absent(id).length > 0',
  ],
  ['a removed pack takes writes', 'datanode/storage/packs.ts', 'active.isLost === true', 'false'],
  [
    'compaction trusts a removed pack',
    'datanode/storage/deletion.ts',
    'packs.checkActive()',
    'undefined',
  ],
  [
    'hsync: a finalized block takes writes',
    'datanode/write/admission.ts',
    'container.finalizing.has(localId) || container.row.finalizedIds?.includes(localId)',
    'false',
  ],
  [
    'a failed fsync is forgotten on a disk that has failed',
    'datanode/storage/store.ts',
    "container.row.state !== 'copying' && container.row.state !== 'deleted'",
    'container.isReplica',
  ],
  [
    'a flipped bit in a header is not corrected',
    'datanode/storage/pack-records.ts',
    'bit < 8 * RECORD_HEADER_BYTES',
    'false',
  ],
  [
    'a failed fsync is recorded after the rows that it concerns',
    'datanode/storage/store.ts',
    "hasMarked ? 'again' : undefined",
    'undefined',
  ],
  [
    'a write is repeated after its fsync has failed',
    'datanode/write/admission.ts',
    'known.row.isUnsynced',
    'false',
  ],
  // Seeds find the following guards as a whole. Their single conditions need tests.
  [
    'compaction removes a pack that is in use',
    'datanode/storage/deletion.ts',
    'index.get(PACKS, key) !== undefined || !wasEmptied',
    'false',
  ],
  [
    'compaction ignores a failed fsync',
    'datanode/storage/deletion.ts',
    'container.disk === undefined || container.row.isUnsynced === true',
    'false',
  ],
  [
    'a start removes any folder without a row',
    'datanode/storage/disk-scan.ts',
    'this.#store.unexpected.set(path, lastPackOf(files))',
    'await fs.removeTree(path)',
  ],
];
