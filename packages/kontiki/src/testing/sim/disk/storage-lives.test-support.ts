import { createHash } from 'node:crypto';
import { KontikiError, messageOf } from '../../../common/errors.js';
import { NULL_LOGGER } from '../../../common/logger.js';
import type { SeededRandom } from '../../../common/seeded-random.js';
import { createConfiguration } from '../../../protocol/configuration.js';
import { createPeer } from '../../../protocol/peer.js';
import type { TermIndex } from '../../../protocol/term-index.js';
import { systemCodeOf } from '../../../runtime/vfs/errors.js';
import type { VirtualFileSystem } from '../../../runtime/vfs/types.js';
import { SimpleSnapshotStorage } from '../../../statemachine/simple-snapshot-storage.js';
import {
  IncomingSnapshot,
  incomingDirectory,
  openLog,
  openStorage,
  RetryCacheFiles,
  swapSnapshot,
} from '../../../storage/index.js';
import { CONFIG, entryOf } from '../../../storage/log.test-support.js';
import type { RaftLog, RaftStorage } from '../../../storage/types.js';
import { flaky } from '../faults/disk-faults.js';
import { check, InvariantViolation } from '../invariants/violation.js';
import { SimWorld } from '../sim-world.js';
import type { SimProcess } from '../time/sim-process.js';
import { SimDisk } from './sim-disk.js';
import { StorageModel } from './storage-model.test-support.js';

const GROUP = '00000000-0000-4000-8000-000000000001';
const SPEED = { accessUs: [5, 50], syncUs: [50, 1_000] } as const;
const CONFIGURED = {
  ...CONFIG,
  segmentSizeMaxBytes: 600,
  preallocatedSizeBytes: 2_048,
  purgeGap: 1,
};
/** Longer than any incarnation takes without faults. */
const TIMEOUT_US = 60_000_000;

/** The storage that one incarnation has open. */
interface Opened {
  readonly process: SimProcess;
  readonly fs: VirtualFileSystem;
  readonly storage: RaftStorage;
  readonly snapshots: SimpleSnapshotStorage;
  readonly retries: RetryCacheFiles;
  readonly log: RaftLog;
}

/**
 * Exercises one group's storage over many restarts, without a server. It makes all the writes that
 * a server makes, with disk errors, kills and power failures at any point. Every start must find
 * all acknowledged data, and a start on a healthy disk must succeed.
 */
export class StorageLives {
  readonly #world: SimWorld;
  readonly #random: SeededRandom;
  readonly #disk: SimDisk;
  readonly #model = new StorageModel();
  readonly #isAsync: boolean;
  #term = 1;
  #generation = 0;
  #failure: unknown;
  /** The numbers of starts that succeeded, and that failed on a disk error. */
  readonly starts = { good: 0, failed: 0 };

  constructor(seed: number) {
    this.#world = new SimWorld(seed, [1, 1]);
    this.#random = this.#world.random('lives');
    this.#disk = new SimDisk(this.#world.loop, this.#world.random('disk'), SPEED);
    this.#isAsync = this.#random.chance(20);
  }

  /** Rejects with an InvariantViolation when something is lost, or a start fails for no reason. */
  async run(lives: number): Promise<void> {
    for (let life = 0; life < lives; life++) {
      const isLast = life === lives - 1;
      const percent = isLast ? 0 : (this.#random.pick([0, 1, 5, 30]) ?? 0);
      await this.#live(percent, isLast ? undefined : this.#random.below(600));
    }
  }

  /** Runs one incarnation until it ends or is killed after `events` events. */
  async #live(failingPercent: number, events: number | undefined): Promise<void> {
    const { loop } = this.#world;
    const disk = this.#disk;
    const process = this.#world.startProcess('machine');
    const faults = flaky(this.#random, failingPercent);
    if (failingPercent > 0) disk.faults.add(faults);
    let isOver = false;
    const end = (): void => {
      isOver = true;
    };
    const life = this.#work(process, failingPercent === 0).then(end, (error: unknown) => {
      this.#failure ??= error;
      end();
    });
    const untilUs = loop.nowUs + TIMEOUT_US;
    const lastEvent = loop.eventCount + (events ?? Number.POSITIVE_INFINITY);
    await loop.run(() => isOver || loop.eventCount >= lastEvent || loop.nowUs > untilUs);
    check(isOver || loop.nowUs <= untilUs, 'I-22', () => 'a life of a minute has no end');
    if (isOver) await life;
    process.end();
    disk.faults.delete(faults);
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#random.chance(50)) disk.losePower();
  }

  async #work(process: SimProcess, isDiskWell: boolean): Promise<void> {
    let opened: Opened;
    try {
      opened = await this.#open(process);
    } catch (error) {
      if (error instanceof InvariantViolation) throw error;
      this.starts.failed++;
      const isNamed = error instanceof KontikiError || systemCodeOf(error) !== undefined;
      check(isNamed && !isDiskWell, 'I-3', () => `a start fails: ${messageOf(error)}`);
      return;
    }
    this.starts.good++;
    const { log, storage } = opened;
    try {
      for (let left = this.#random.below(20); left > 0; left--) await this.#act(opened);
    } catch (error) {
      if (error instanceof InvariantViolation) throw error;
      // A disk error ends this incarnation, just as it closes a division.
      if (!(error instanceof KontikiError) && systemCodeOf(error) === undefined) throw error;
      check(!isDiskWell, 'I-3', () => `a well disk fails: ${messageOf(error)}`);
    }
    await log.close();
    await storage.close();
  }

  async #open(process: SimProcess): Promise<Opened> {
    const model = this.#model;
    const fs = this.#disk.mount(process);
    const common = { fs, runtime: process, logger: NULL_LOGGER };
    const storage = await openStorage({
      ...common,
      volumes: ['/volume'],
      groupUuid: GROUP,
      startupOption: 'RECOVER',
      freeSpaceMinBytes: 0,
    });
    try {
      model.terms.found(storage.metadata.term);
      model.configurations.found((await storage.readConfiguration())?.configuration.index ?? -1);
      const snapshots = new SimpleSnapshotStorage(storage.stateMachineDirectory, { fs });
      const snapshotIndex = (await snapshots.loadLatest())?.termIndex.index ?? -1;
      model.snapshots.found(snapshotIndex);
      const retries = new RetryCacheFiles({ storage, fs, logger: NULL_LOGGER });
      if (snapshotIndex >= 0) await this.#readOutcomes(retries, snapshotIndex);
      const generation = ++this.#generation;
      const { log } = await openLog({
        ...common,
        storage,
        config: { ...CONFIGURED, asyncFlushEnabled: this.#isAsync },
        dataStore: undefined,
        snapshotIndex,
        listener: {
          onFlushed: (flushed, of) => {
            if (of === this.#generation && generation <= of && !process.isEnded) {
              model.flushed(flushed);
            }
          },
          onFailed: () => undefined,
        },
      });
      model.opened(log, snapshotIndex);
      return { process, fs, storage, snapshots, retries, log };
    } catch (error) {
      await storage.close();
      throw error;
    }
  }

  async #readOutcomes(retries: RetryCacheFiles, snapshotIndex: number): Promise<void> {
    const file = await retries.find(snapshotIndex);
    check(file !== undefined, 'I-17', () => `no outcomes for the snapshot at ${snapshotIndex}`);
    if (file === undefined) return;
    for await (const block of retries.read(file.path)) {
      check(block.length > 0, 'I-17', () => 'an empty block of outcomes');
    }
  }

  async #act(opened: Opened): Promise<void> {
    const { log, storage, process } = opened;
    const model = this.#model;
    switch (this.#random.below(9)) {
      case 0:
        return this.#truncate(log);
      case 1:
        return this.#snapshot(opened);
      case 2:
        return this.#install(opened);
      case 3:
        this.#term++;
        return model.terms.write(this.#term, (term) =>
          storage.persistMetadata({ term, votedFor: 'n1' }),
        );
      case 4: {
        const voters = [createPeer({ id: 'n1', address: 'n1:1' })];
        return model.configurations.write(model.configurations.next, (index) =>
          storage.persistConfiguration(
            createConfiguration({ voters, listeners: [] }, undefined, index),
          ),
        );
      }
      case 5:
        return log.settled();
      case 6:
        return new Promise((resolve) => {
          process.timers.schedule(1 + this.#random.below(5), resolve);
        });
      default:
        this.#append(log);
    }
  }

  #append(log: RaftLog): void {
    const count = 1 + this.#random.below(4);
    const bytes = this.#random.pick([10, 100, 700]) ?? 10;
    const from = log.lastIndex + 1;
    const entries = Array.from({ length: count }, (_, i) => entryOf(this.#term, from + i, bytes));
    for (const entry of entries) this.#model.tried(entry);
    log.append(entries, this.#generation);
  }

  /** Truncates only uncommitted entries; a server commits only what it has on disk. */
  #truncate(log: RaftLog): void {
    const { committed } = this.#model;
    if (log.lastIndex <= committed) return;
    const index = committed + 1 + this.#random.below(log.lastIndex - committed);
    if (index < log.startIndex) return;
    this.#model.truncated(index);
    this.#term++;
    log.truncate(index, ++this.#generation);
  }

  async #snapshot({ log, snapshots, retries }: Opened): Promise<void> {
    const index = this.#model.commit();
    const term = log.termAt(index);
    if (term === undefined || index <= (snapshots.latest?.termIndex.index ?? -1)) return;
    await retries.write({ term, index }, [new Uint8Array([1])]);
    await this.#model.snapshots.write(index, async () => {
      await snapshots.save({ term, index }, [new Uint8Array([index & 0xff])]);
    });
    await snapshots.cleanup(1);
    await retries.cleanup();
    log.purge(index, true);
  }

  /** Installs a snapshot from a leader that is ahead. */
  async #install(opened: Opened): Promise<void> {
    const { log, storage, fs, snapshots, retries, process } = opened;
    const termIndex = { term: this.#term, index: log.lastIndex + 1 + this.#random.below(9) };
    const received = await this.#receive(opened, termIndex);
    await log.settled();
    await this.#model.snapshots.write(termIndex.index, async () => {
      await swapSnapshot({ storage, fs, logger: NULL_LOGGER }, received);
      const latest = await snapshots.loadLatest();
      check(latest?.termIndex.index === termIndex.index, 'I-7', () => 'another snapshot is there');
    });
    await retries.cleanup();
    this.#generation++;
    log.installSnapshot(termIndex.index);
    this.#model.installed(termIndex.index);
    await log.settled();
    check(!process.isEnded, 'own acts', () => 'an ended process goes on');
  }

  async #receive({ storage, fs, retries }: Opened, termIndex: TermIndex): Promise<string> {
    const directory = incomingDirectory(storage, 'transfer');
    const incoming = await IncomingSnapshot.create({
      directory,
      retryCachePath: retries.pathOf(termIndex),
      fs,
      logger: NULL_LOGGER,
      wallTimeMs: () => 0,
    });
    const data = new Uint8Array([termIndex.index & 0xff]);
    const fileDigest = new Uint8Array(createHash('md5').update(data).digest());
    const filename = `sm/snapshot.${termIndex.term}_${termIndex.index}`;
    const piece = { filename, totalSizeBytes: 1, chunkIndex: 0, offsetBytes: 0, data, done: true };
    await incoming.write({ ...piece, fileDigest });
    await incoming.complete();
    await retries.write(termIndex, [new Uint8Array([1])]);
    return directory;
  }
}
