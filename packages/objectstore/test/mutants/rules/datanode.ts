/** Each of these takes out one rule of the datanode. */
import type { Row } from '../fixes.js';

export const DATANODE_ROWS: readonly Row[] = [
  [
    'a frozen store removes the backups from before',
    'datanode/disk/backup-retention.ts',
    'number > (this.#freeze?.lastNumber ?? 0)',
    'true',
  ],
  [
    'a pack with the only readable copy is removed',
    'datanode/storage/deletion.ts',
    'orphans.adoptRecords(container, pack)',
    'Promise.resolve(true)',
  ],
  [
    'a datanode serves bytes that fail their checksums',
    'datanode/storage/open-block.ts',
    'count === data.length && (await checksums.matches(chunk, data))',
    'count === data.length',
  ],
  [
    'the job of a lost checksum thread counts as done',
    'datanode/threads/checksum-link.ts',
    'resolve(undefined)',
    'resolve(true)',
  ],
  [
    'the buffer of a lost checksum thread is used again',
    'datanode/threads/checksums.ts',
    'await write([data])',
    '(loanOf(target)?.release(), await write([data]))',
  ],
  [
    'an entry overtakes one at the checksum thread',
    'datanode/write/log-order.ts',
    'this.#tail === undefined && !(input instanceof Promise)',
    '!(input instanceof Promise)',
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
    'judge(this.#proofs.get(container), container, { survivors, nowMs })',
    "'delete'",
  ],
  [
    'the log goes although its disk is absent',
    'datanode/write/pipelines.ts',
    "containers.unclosed(id).filter((one) => one.row.state === 'open' && one.isAbsent)",
    '[]',
  ],
  [
    'an old index is trusted with a newer disk',
    'datanode/start/disk-scan.ts',
    'await hasMatchingMark(this.#environment, disk)',
    'true',
  ],
  [
    'a start gives the disks no new mark',
    'datanode/storage/container-set.ts',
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
    'datanode/start/index-restore.ts',
    'records.get(localId) ?? corrupt',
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
  [
    'a commit trusts bytes of an earlier process',
    'datanode/storage/open-block.ts',
    '!this.#isCreatedHere',
    'false',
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
    'datanode/storage/container-state.ts',
    "this.presence !== 'none'",
    'this.isReplica',
  ],
  [
    'a flipped bit in a header is not corrected',
    'datanode/storage/pack-records.ts',
    'bit < 8 * bytes.length',
    'false',
  ],
  [
    'a failed fsync is recorded after the rows that it concerns',
    'datanode/storage/container-set.ts',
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
    '(await index.load(PACKS, key)) !== undefined || !wasEmptied',
    'false',
  ],
  [
    'compaction ignores a failed fsync',
    'datanode/storage/deletion.ts',
    "container.disk === undefined || container.integrity === 'unsynced'",
    'false',
  ],
  [
    'a start removes any folder without a row',
    'datanode/start/disk-scan.ts',
    'orphans.addFolder(path, names, undefined)',
    'await fs.removeTree(path)',
  ],
];
