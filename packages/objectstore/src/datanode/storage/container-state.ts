/**
 * The row of one container on this node, and the transitions that change it. No other code writes
 * the row of a container that is in use. `contributing/objectstore.md` draws the states.
 *
 * A container has three independent states. `row.state` says what may write to it, `presence` says
 * whether its folder is there, and `integrity` says what is known about its bytes.
 */

import type { TermIndex } from 'kontiki';
import { logEvent } from '../../common/log-events.js';
import { numberKey } from '../../db/keys.js';
import { levelOf } from '../../db/levels.js';
import type { Transaction } from '../../db/types.js';
import { assertRule } from '../../model/rules.js';
import type { ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import type { Disk } from '../disk/disk.js';
import type { Environment } from '../environment.js';
import { CONTAINERS, type ContainerRow, FILE_TOTALS_LEVEL, originOf } from './rows.js';

const EMPTIED_LEVEL = 4;

/**
 * `absent`: its disk or its folder is missing, and the node waits for it. `written-off`: the node
 * no longer waits, and keeps the rows. `none`: it is being copied or deleted, so it is no replica.
 */
export type Presence = 'present' | 'absent' | 'written-off' | 'none';

/**
 * `unverified`: it must be read soon, because its disk was away. `unsynced`: an fsync has failed,
 * so bytes that can be read may not be durable. Such a container is reported as corrupt too.
 */
export type Integrity = 'intact' | 'unverified' | 'corrupt' | 'unsynced';

/** What a rebuild has established about a container. */
export interface RebuildResult {
  readonly commitSequenceId: number;
  /** Absent if the rebuild has not read the container's own blocks. */
  readonly integrity: 'intact' | 'corrupt' | undefined;
  /** See `ReplicaReport.stamp`. */
  readonly stamp: number | undefined;
  /** The missing folder, if it had nothing that the container lacks now. */
  readonly replaced: ReplacedFolder | undefined;
}

export interface ReplacedFolder {
  readonly diskId: string;
  /** See `ContainerRow.mayReturn`. */
  readonly mayReturn: boolean;
}

/** The states that may follow each state. A replica that has stopped being open never is again. */
const SUCCESSORS: Record<ContainerRow['state'], readonly ContainerRow['state'][]> = {
  open: ['sealed', 'closed', 'deleted'],
  sealed: ['closed', 'copying', 'deleted'],
  closed: ['copying', 'deleted'],
  copying: ['closed', 'deleted'],
  deleted: ['copying'],
};

function account(disk: Disk | undefined, row: ContainerRow, sign: 1 | -1): void {
  if (disk === undefined) return;
  disk.usedBytes += sign * row.usedBytes;
  disk.deadBytes += sign * (row.deadBytes ?? 0);
}

export abstract class ContainerState {
  readonly id: number;
  protected readonly environment: Environment;
  #row: ContainerRow;
  #disk: Disk | undefined;

  constructor(environment: Environment, id: number, row: ContainerRow) {
    this.environment = environment;
    this.id = id;
    this.#row = row;
  }

  get row(): ContainerRow {
    return this.#row;
  }

  /** Undefined if its disk has failed or its folder is gone. */
  get disk(): Disk | undefined {
    return this.#disk?.failure === undefined ? this.#disk : undefined;
  }

  get directory(): string {
    return this.#disk === undefined ? '' : `${this.#disk.containersDirectory}/${this.id}`;
  }

  get presence(): Presence {
    const { state, isWrittenOff } = this.#row;
    if (state === 'copying' || state === 'deleted') return 'none';
    if (this.disk !== undefined) return 'present';
    return isWrittenOff === true ? 'written-off' : 'absent';
  }

  get integrity(): Integrity {
    const { isUnsynced, isCorrupt, scrubbedAtMs } = this.#row;
    if (isUnsynced === true) return 'unsynced';
    if (isCorrupt === true) return 'corrupt';
    return scrubbedAtMs === 0 ? 'unverified' : 'intact';
  }

  /** Whether it is reported and serves reads. */
  get isReplica(): boolean {
    return this.presence === 'present';
  }

  get isAbsent(): boolean {
    return this.presence === 'absent';
  }

  get isCorrupt(): boolean {
    return this.#row.isCorrupt === true;
  }

  /** It was sealed without its log, so a file without a row may be an acknowledged block. */
  get hasLostLog(): boolean {
    return this.#row.state === 'sealed' && this.#row.logEnd === undefined;
  }

  get report(): ReplicaReport | undefined {
    const { state, usedBytes, blockCount, commitSequenceId, deletionSequence } = this.#row;
    const { isCorrupt, logEnd, idSum, shard, wholeBytes = 0, diskId, stamp } = this.#row;
    const origin = originOf(this.#row);
    if (state === 'copying' || state === 'deleted' || this.disk === undefined) return undefined;
    return {
      containerId: this.id,
      state,
      usedBytes,
      blockCount,
      commitSequenceId,
      deletionSequence,
      ...(origin !== undefined && { origin }),
      ...(idSum !== undefined && { idSum }),
      ...(isCorrupt === true && { isCorrupt }),
      ...(state === 'sealed' && logEnd !== undefined && { logEnd }),
      ...(shard !== undefined && { shard, wholeBytes, diskId }),
      ...(stamp !== undefined && { stamp }),
    };
  }

  /** Whether it is another container with the same id than the one that began on `origin`. */
  isForeignTo(origin: string | undefined): boolean {
    return origin !== undefined && (originOf(this.#row) ?? origin) !== origin;
  }

  /** Starts it empty. Nothing of a former row stays. */
  begin(row: ContainerRow): void {
    this.#write(row);
  }

  joinPipeline(pipelineId: string): void {
    this.update({ pipelineId });
  }

  learnOrigin(origin: string): void {
    this.#write({ ...this.#row, origin });
  }

  /** Records the log entry of a commit, or the id of a piece. */
  recordCommit(tx: Transaction, commitSequenceId: number): void {
    this.update({ commitSequenceId }, tx);
  }

  /** No leader admits a further write to the block (spec: O-63). */
  finalizeBlock(localId: number): void {
    const { finalizedIds = [] } = this.#row;
    if (!finalizedIds.includes(localId)) this.update({ finalizedIds: [...finalizedIds, localId] });
  }

  /** Its pipeline has stopped. Without `logEnd`, entries of the log may never have been applied. */
  seal(logEnd: TermIndex | undefined): void {
    const sealed = { state: 'sealed', logEnd, unindexedFrom: undefined } as const;
    this.update({ ...sealed, ...(logEnd !== undefined && { isUntidy: true }) });
  }

  /** The rows of all its acknowledged pieces must be in the index, or in `tx`. */
  close(tx?: Transaction): void {
    const ended = { logEnd: undefined, finalizedIds: undefined, unindexedFrom: undefined };
    this.update({ state: 'closed', isUntidy: true, ...ended }, tx);
  }

  /** For a shard that an earlier process has left open. Its pieces may still await their rows. */
  closeAtStart(): void {
    this.update({ state: 'closed', isUntidy: true, logEnd: undefined });
  }

  /** Gives up the rows of a container without a folder, so that a rebuild can start it again. */
  beginCopy(): void {
    this.update({ state: 'copying', unindexedFrom: undefined, wasEmptied: undefined });
  }

  finishRebuild({ commitSequenceId, integrity, stamp, replaced }: RebuildResult): void {
    const verdict = integrity && {
      isCorrupt: integrity === 'corrupt' || undefined,
      isUnsynced: undefined,
      scrubbedAtMs: this.environment.runtime.clock.wallTimeMs(),
    };
    const former = replaced && {
      replacedDiskId: replaced.diskId,
      mayReturn: replaced.mayReturn || undefined,
    };
    this.update({ commitSequenceId, stamp, ...verdict, ...former });
    this.close();
  }

  /** The cleanup removes its files. */
  delete(): void {
    const { state, blockCount, isCorrupt, preservedPacks } = this.#row;
    const isComplete = state === 'closed' && !isCorrupt && preservedPacks === undefined;
    const isKnown = levelOf(this.environment.index) >= EMPTIED_LEVEL;
    const wasEmptied = (isKnown && isComplete && blockCount === 0) || undefined;
    this.update({ state: 'deleted', isUntidy: true, unindexedFrom: undefined, wasEmptied });
  }

  /** An open one is sealed, so that its pipeline's log no longer waits for it (spec: O-4). */
  writeOff(): void {
    if (this.#row.state === 'open') this.seal(undefined);
    this.update({ isWrittenOff: true });
  }

  recordDeletion(tx: Transaction, deletionSequence: number): void {
    this.update({ deletionSequence, stamp: undefined, isUntidy: true }, tx);
  }

  /** The SCM sends the deletions after this one, also those that it has sent before. */
  resumeDeletionsAfter(deletionSequence: number): void {
    if (deletionSequence !== this.#row.deletionSequence) this.update({ deletionSequence });
  }

  /** A copy in progress is marked too, before it gets a row without bytes. */
  markCorrupt(why: string): void {
    if (this.isCorrupt || this.disk === undefined || this.#row.state === 'deleted') return;
    const { logger, metrics } = this.environment;
    const text = `container ${this.id} is corrupt, and is reported for repair: ${why}`;
    logger.log('error', text, logEvent({ code: 'container-corrupt' }));
    metrics.corruptions.increment();
    this.update({ isCorrupt: true });
  }

  /** This also marks one whose disk has failed, because that is a replica again after a restart. */
  markUnsynced(): void {
    if (this.presence !== 'none') this.update({ isUnsynced: true, isCorrupt: true });
  }

  markForVerification(): void {
    if (this.#row.scrubbedAtMs !== 0) this.update({ scrubbedAtMs: 0 });
  }

  markVerified(): void {
    this.update({ scrubbedAtMs: this.environment.runtime.clock.wallTimeMs() });
  }

  /** Stores what a look at its files has found. */
  recordFiles(totals: Pick<ContainerRow, 'fileSum' | 'deadBytes'>): void {
    if (levelOf(this.environment.index) >= FILE_TOTALS_LEVEL) this.update(totals);
  }

  markForCleanup(tx?: Transaction): void {
    this.update({ isUntidy: true }, tx);
  }

  markClean(): void {
    this.update({ isUntidy: undefined });
  }

  /**
   * Its folder may have blocks that no row names, in block files and in the packs up to `lastPack`.
   * Those files are set aside from now on, where they would have been removed (spec: O-13).
   */
  markIncompleteRows(lastPack: number): void {
    this.update({ preservedPacks: Math.max(lastPack, this.#row.preservedPacks ?? 0) });
  }

  /** Uses the folder on the disk that its row names. That ends a write-off. */
  place(disk: Disk): void {
    const violation = `the shard ${this.id} would be used before its pieces are recovered`;
    assertRule(this.#row.unindexedFrom === undefined, 'O-52e', violation);
    account(this.#disk, this.#row, -1);
    account(disk, this.#row, 1);
    this.#disk = disk;
    this.onPlaced();
    if (this.#row.isWrittenOff === true) this.update({ isWrittenOff: undefined });
  }

  /** Uses a folder that its rows may describe wrongly, so nothing in it is trusted. */
  placeUnverified(disk: Disk, lastPack: number): void {
    if (disk.id !== this.#row.diskId) {
      this.update({
        diskId: disk.id,
        replacedDiskId: undefined,
        mayReturn: undefined,
        stamp: undefined,
      });
    }
    // The folder that has its unindexed pieces is given up, and is an orphan if it returns.
    if (this.#row.unindexedFrom !== undefined) this.close();
    this.place(disk);
    this.markIncompleteRows(lastPack);
    this.update({ scrubbedAtMs: 0, isUntidy: true });
  }

  /** The three steps of a move between disks; see `container-move.ts`. */
  beginMove(target: Disk): void {
    this.update({ replacedDiskId: target.id, mayReturn: undefined });
  }

  commitMove(target: Disk): void {
    this.update({ diskId: target.id, replacedDiskId: this.#row.diskId, mayReturn: undefined });
    this.place(target);
    this.markVerified();
  }

  endMove(): void {
    this.update({ replacedDiskId: undefined });
  }

  protected abstract onChange(before: ContainerRow): void;

  protected abstract onPlaced(): void;

  protected update(change: Partial<ContainerRow>, tx?: Transaction): void {
    // A spread would give each row a hidden class of its own.
    this.#write(Object.assign({}, this.#row, change), tx);
  }

  #write(row: ContainerRow, tx?: Transaction): void {
    const before = this.#row;
    if (row.state !== before.state || row.origin !== before.origin) this.#assertSuccessor(row);
    const key = numberKey(this.id);
    if (tx === undefined) this.environment.index.write((own) => own.put(CONTAINERS, key, row));
    else tx.put(CONTAINERS, key, row);
    this.#row = row;
    account(this.#disk, before, -1);
    account(this.#disk, row, 1);
    this.onChange(before);
  }

  #assertSuccessor({ state, origin }: ContainerRow): void {
    const { state: before } = this.#row;
    const name = `the ${before} replica of container ${this.id}`;
    const isAllowed = state === before || SUCCESSORS[before].includes(state);
    assertRule(isAllowed, 'O-2', `${name} would become ${state}`);
    // A copy starts from an empty folder.
    assertRule(state !== 'copying' || !this.isReplica, 'O-7', `${name} would be overwritten`);
    const isSame = !this.isReplica || !this.isForeignTo(origin);
    assertRule(isSame, 'O-18', `${name} would change its origin`);
  }
}
