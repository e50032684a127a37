/** Each of these takes out one rule of the store. */
import { CODING_ROWS } from './coding.js';
import { KEPT_FILE_ROWS } from './kept-files.js';
import { type Mutant, readSource } from './mutant.js';

/** `from` is an expression that occurs exactly once in the source. */
export type Row = readonly [title: string, source: string, from: string, to: string];

const ROWS: readonly Row[] = [
  [
    'a pack with the only readable copy is removed',
    'datanode/storage/deletion.ts',
    'container.row.isCorrupt === true',
    'false',
  ],
  ['a retention protects nothing', 'om/state/locks.ts', 'retention.untilMs <= nowMs', 'true'],
  [
    'an event is forgotten although its webhook has failed',
    'om/leader/event-delivery.ts',
    'this.#deps.postJson({ url, body, ...authorization }, signal)',
    'this.#deps.postJson({ url, body, ...authorization }, signal).catch(() => undefined)',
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
    'the leader trusts its own clock alone',
    'om/leader/cluster-time.ts',
    'this.#shared([wallMs, ...timesMs], size, monotonicMs)',
    'this.#trust(wallMs, monotonicMs)',
  ],
  [
    'a single node believes a clock that jumps',
    'om/leader/cluster-time.ts',
    'jumpMs >= -clockJumpMs && jumpMs <= aheadLimitMs',
    'true',
  ],
  [
    'a member is removed although no running majority remains',
    'db/membership.ts',
    'hasRunningMajority(next, (member) => probes.isHealthy(member))',
    'true',
  ],
  [
    'the third datanode does not raise the replica count',
    'scm/state/node-registry.ts',
    'isThird && raisesReplicas === true',
    'false',
  ],
  [
    'a replica of another origin counts',
    'scm/state/replica-reports.ts',
    'origin !== undefined && own !== undefined && origin !== own',
    'false',
  ],
  [
    'a clone starts beside its original',
    'node/startup/bootstrap.ts',
    'id === self.id && startId !== self.startId',
    'false',
  ],
  [
    'a start lowers the replica count',
    'node/startup/set-up.ts',
    'replicas > status.replicas',
    'replicas !== status.replicas',
  ],
  [
    'a removed member does not join again',
    'node/startup/membership.ts',
    'own === undefined && isSetUp && startedRoles.includes(service)',
    'false',
  ],
  [
    'an old index is trusted with a newer disk',
    'datanode/storage/disk-scan.ts',
    'await isInStep(this.#environment, disk)',
    'true',
  ],
  [
    'status does not look at members, clocks and directories',
    'client/status/status.ts',
    'memberFindings({ om: omGroup, scm: scmGroup, storage, clock, replies })',
    '[]',
  ],
  [
    'a tombstone covers blocks that were committed after it',
    'scm/review/lifecycle.ts',
    'report.commitSequenceId <= commitSequenceId',
    'true',
  ],
  [
    'an absent replica is written off without a tombstone',
    'scm/review/write-offs.ts',
    '!isDeletable(tombstone, replica)',
    'false',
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
  ['a frozen SCM deletes', 'scm/review/container-review.ts', 'withoutDeletions(wanted)', 'wanted'],
  [
    'a frozen OM frees blocks',
    'om/leader/maintenance.ts',
    "work.read((reader) => reader.get(FROZEN, '')) === true",
    'false',
  ],
  ['a restored OM is not frozen', 'om/restored.ts', "tx.put(FROZEN, '', true)", 'undefined'],
  [
    'a repair trusts the SCM to know all replicas',
    'client/fsck/repair.ts',
    'await provenLost(cluster, suspects, options)',
    'suspects',
  ],
  [
    'a repair removes the former backups before there is a new one',
    'client/fsck/repair.ts',
    '(await backUpToDisks(cluster, signal)).failures',
    '[]',
  ],
  [
    'a repair does not wait for the log of a pipeline',
    'client/fsck/open-logs.ts',
    '!(await this.#isApplied(containerId))',
    'false',
  ],
  [
    'a recovery ignores the log of its member',
    'node/recovery/seed.ts',
    'await replay?.(database)',
    'undefined',
  ],
  [
    'a restored index is not compared with the disks',
    'datanode/storage/index-restore.ts',
    'records.get(localId) ?? rotten',
    'old.record',
  ],
  [
    'each restored node forms a cluster',
    'node/recovery/succession.ts',
    'others.filter((other) => other.succession?.lastIndex !== undefined)',
    '[]',
  ],
  [
    'a former member does not follow the recovered one',
    'node/recovery/succession.ts',
    'succession ? !lineageOf(cluster).includes(id) : formerIds.includes(cluster.id)',
    '(succession !== undefined && !lineageOf(cluster).includes(id))',
  ],
  [
    'a member runs without its log',
    'db/replicated-service.ts',
    'refuseWithoutLog(fileSystem, directory, logs)',
    'Promise.resolve()',
  ],
  [
    'inline bytes are taken by fewer voters than a pipeline has members',
    'om/leader/inline-queue.ts',
    'this.#deps.voters() < this.#pipelineSize',
    'false',
  ],
  [
    'inline bytes are dropped for a block that no datanode has',
    'om/inline-moves.ts',
    '{ id, leaseId, block }',
    '({ id, leaseId, block: { ...block, localId: block.localId + 1 } })',
  ],
  [
    'inline bytes that a copy shares go to one key',
    'om/state/inline.ts',
    'references === 1',
    'true',
  ],
  [
    'inline bytes go to the former place of their key',
    'om/state/inline.ts',
    'row?.data === id',
    'true',
  ],
  [
    'the inline bytes of a deleted key stay',
    'om/state/content.ts',
    'dropInline(tx, content)',
    'undefined',
  ],
  [
    'a reader that knows only blocks gets inline bytes',
    'om/index.ts',
    'needsBlocks(request)',
    'false',
  ],
  [
    'a commit does not confirm the bucket that allowed it',
    'om/state/buckets.ts',
    'revision === revisionOf(reader)',
    'true',
  ],
  ['a commit does not confirm its access key', 'om/state/buckets.ts', 'id === undefined', 'true'],
  [
    'a block above 256 KiB is not fsynced in its pack',
    'datanode/storage/packs.ts',
    'placed.some(({ index }) => index > 0)',
    'placed.some(({ index }) => index > 0) && active.sizeBytes - start < 256 * 1024',
  ],
  ['safe-to-stop ignores the containers', 'scm/status/safety.ts', 'endangered > 0', 'false'],
  [
    'a key that has returned is dismissed',
    'client/fsck/repair.ts',
    'await provenLost(cluster, lost, options)',
    'lost',
  ],
  [
    'a pending deletion hides all leaks',
    'client/fsck/fsck-container.ts',
    'localIds.has(localId)',
    'localIds.size > 0',
  ],
  ['a start asks only the listed members', 'node/node-core.ts', 'seeds.length === 0', 'true'],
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
    'the trash is emptied at once',
    'om/methods/trash.ts',
    'nowMs - row.stampedMs >= intervalMs',
    'true',
  ],
  ['the trash loses any directory', 'om/methods/trash.ts', '!CHECKPOINT.test(name)', 'false'],
  ['the trash ignores a freeze', 'om/methods/trash.ts', "reader.get(FROZEN, '') === true", 'false'],
  ['the trash ignores a clock that jumps', 'om/methods/trash.ts', 'time.isInDoubt', 'false'],
  [
    'hsync: a finalized block takes writes',
    'datanode/write/admission.ts',
    'container.finalizing.has(localId) || container.row.finalizedIds?.includes(localId)',
    'false',
  ],
  [
    'hsync: a reader gets the length of the OM',
    'om/file-settler.ts',
    'found?.openId === undefined',
    'true',
  ],
  ['hsync: a list frees the blocks that it shares', 'om/state/content.ts', 'row[1] > 1', 'false'],
  [
    'hsync: a recovery ignores the datanodes',
    'om/methods/synced-files.ts',
    'growFile(tx, file, block, timeMs)',
    '(isFinal ? row : growFile(tx, file, block, timeMs))',
  ],
  [
    'snapshots: a saved row has no reference',
    'om/state/saved-rows.ts',
    'retainContent(tx, row?.data)',
    'undefined',
  ],
  [
    'snapshots: a deletion drops what another snapshot sees',
    'om/state/saved-rows.ts',
    'ids.some((one) => one > previous && one <= epoch)',
    'false',
  ],
  [
    'snapshots: a deletion misses the rows of later epochs',
    'om/state/saved-rows.ts',
    'pairKey(bucketId, end)',
    'pairKey(bucketId, id + 1)',
  ],
  [
    'snapshots: the keys of a deleted directory are not saved',
    'om/state/garbage.ts',
    'saveKeyRow(tx, epoch, key, () => row, true)',
    'undefined',
  ],
  [
    'snapshots: a restored key has no reference',
    'om/snapshots/restore.ts',
    'retainContent(tx, data)',
    'undefined',
  ],
  [
    'a failed fsync is forgotten on a disk that has failed',
    'datanode/storage/store.ts',
    "container.row.state !== 'copying' && container.row.state !== 'deleted'",
    'container.isReplica',
  ],
  [
    'the replicas of deleted containers outlast a freeze',
    'scm/manager.ts',
    'isFrozen ? [] : this.cluster.nodes.values()',
    '[]',
  ],
  [
    'a removal ends when a new leader repeats its first step',
    'client/admin/admin.ts',
    "!isStoreError(error, 'NoSuchNode')",
    'true',
  ],
  [
    'fsck names no lost part',
    'om/methods/key-blocks.ts',
    'partsOf(reader, bucket, upload === undefined ? undefined : after)',
    '[]',
  ],
  [
    'a move leaves out members that are not listed',
    'node/recovery/moves.ts',
    'Object.fromEntries(open)',
    'Object.fromEntries(open.filter(([from]) => known.includes(from)))',
  ],
  [
    'a flipped bit in a header is not corrected',
    'datanode/storage/pack-records.ts',
    'bit < 8 * RECORD_HEADER_BYTES',
    'false',
  ],
  [
    'a member that was away counts for a container that it lacks',
    'scm/review/repair.ts',
    'isBehind && (wasAway || isOverdue)',
    'false',
  ],
  // Seeds find these guards as a whole. Their single conditions need tests.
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
  [
    'coding: a container counts as empty in any state',
    'scm/coding/coded-review.ts',
    "row.state !== 'closed' || row.needsAudit || !view.census.isEveryNodeLive",
    'false',
  ],
  [
    'a copy claims a command that is still being applied',
    'db/state-machine.ts',
    '!this.#isApplying',
    'true',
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
  [
    'fsck names no lost key',
    'client/fsck/fsck.ts',
    'lostKeys(cluster.om, lost, options.signal)',
    '[]',
  ],
];

export function fixMutants(): Mutant[] {
  return [...ROWS, ...CODING_ROWS, ...KEPT_FILE_ROWS].map(([title, source, from, replacement]) => {
    const text = readSource(source);
    const start = text.indexOf(from);
    if (start < 0 || text.includes(from, start + 1)) {
      throw new Error(`${source} must contain this exactly once: ${from}`);
    }
    return { title: `rule ${title}`, source, start, end: start + from.length, replacement };
  });
}
