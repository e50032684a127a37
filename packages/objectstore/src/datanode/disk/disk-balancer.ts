/**
 * Empties the disks that an operator has named, and evens out the others.
 *
 * Disks may stay uneven for good, as when each must hold one shard of every shard set. So a search
 * for a move looks at a bounded number of containers, and the next one goes on where it has ended.
 */

import { logEvent } from '../../common/log-events.js';
import { loopSize } from '../../common/loop-size.js';
import type { Budget, Task } from '../../common/scheduler.js';
import { Throttle } from '../../common/tasks.js';
import { isWorthMoving, shareOf, type Usage } from '../../model/balance.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import type { Environment } from '../environment.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { Rotation } from '../storage/rotation.js';
import type { MoveVerdict } from '../storage/shards.js';
import { isMovable, type MoveOrder, moveContainer } from './container-move.js';
import type { Disk } from './disk.js';

/** A container whose move has failed waits for so many checks of the disks. */
const RETRY_CHECKS = 15;
/** One search looks at so many containers of all disks together, and as many crowded shards. */
const MAX_CANDIDATES = loopSize(256, 8);

interface Failure {
  readonly why: string;
  /** A file of the container itself cannot be read. */
  readonly isUnreadable: boolean;
  readonly atMs: number;
}

const usageOf = ({ usedBytes, freeBytes }: Disk): Usage => ({
  usedBytes,
  capacityBytes: usedBytes + freeBytes,
});

export class DiskBalancer {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  readonly #isAllowed: () => boolean;
  readonly #evening: Budget;
  readonly #emptying: Budget;
  readonly #failures = new Map<Container, Failure>();
  readonly #rotation = new Rotation<Container>();
  readonly #task: Task;

  /** `isAllowed` is false while the store is frozen, or may be. */
  constructor(environment: Environment, containers: ContainerSet, isAllowed: () => boolean) {
    const { runtime, settings } = environment;
    this.#environment = environment;
    this.#containers = containers;
    this.#isAllowed = isAllowed;
    const task = environment.scheduler.task('balance');
    this.#task = task;
    this.#evening = task.budget('routine', new Throttle(runtime, settings.balanceBytesPerSecond));
    this.#emptying = task.budget('repair', new Throttle(runtime, settings.syncBytesPerSecond));
  }

  /** Makes the moves that are due. */
  async run(): Promise<void> {
    const environment = this.#environment;
    const { runtime, settings, logger, signal } = environment;
    const sinceMs = runtime.clock.nowMs() - RETRY_CHECKS * settings.diskCheckMs;
    for (const [container, { atMs }] of this.#failures) {
      if (atMs < sinceMs) this.#failures.delete(container);
    }
    for (let order = this.#next(); order !== undefined; order = this.#next()) {
      const { container, target } = order;
      try {
        const move = moveContainer.bind(null, environment, order);
        if (!(await this.#task.run(1, () => container.exclusive(move)))) return;
        const text = `container ${container.id} was moved to the disk ${target.path}`;
        logger.log('info', text, logEvent({ code: 'container-moved-to-disk' }));
      } catch (error) {
        signal.throwIfAborted();
        const why = `cannot move container ${container.id} to ${target.path}: ${messageOf(error)}`;
        logger.log('warn', why);
        const isUnreadable = isStoreError(error) && error.details['isUnreadable'] === true;
        this.#failures.set(container, { why, isUnreadable, atMs: runtime.clock.nowMs() });
        return;
      }
    }
  }

  /** Only a failure that holds up an operator is worth a finding. */
  findings(address: string): Finding[] {
    const failed = [...this.#failures].find(([{ disk }]) => disk?.isEmptying);
    if (failed === undefined) return [];
    const [{ id: containerId }, { why, isUnreadable }] = failed;
    const next = isUnreadable
      ? 'Wait while the file is rebuilt, and the move is retried. That needs the disk mounted ' +
        'writable. If this stays, `kontiki-objectstore fsck` names the keys that cannot be read'
      : 'Check both disks. The move is retried';
    return [finding('DiskMoveFailed', { node: address, containerId }, `${address} ${why}`, next)];
  }

  #next(): MoveOrder | undefined {
    const containers = this.#containers;
    const { disks } = containers;
    const { balanceThresholdPercent: threshold, packBytes } = this.#environment.settings;
    if (disks.working.length < 2 || !this.#isAllowed()) return undefined;
    const rankOf = (disk: Disk): number => (disk.isEmptying ? 2 : shareOf(usageOf(disk)));
    const ranked = disks.working.sort((a, b) => rankOf(a) - rankOf(b));
    // Another shard of a set would take the place of the one that is about to return there.
    const { homes } = containers.orphans;
    const usable = ranked.filter(
      (one) => one.isWritable && one.isPrompt && !one.isEmptying && !homes.has(one),
    );
    const named = usable.filter(({ isNamed }) => isNamed);
    const perDisk = Math.ceil(MAX_CANDIDATES / ranked.length);
    for (const source of ranked.toReversed()) {
      // A move would free no space there.
      if (source.isReadOnly && !source.isEmptying) continue;
      const fits = (target: Disk, bytes: number): boolean =>
        target.freeBytes >= bytes + packBytes &&
        (source.isEmptying || isWorthMoving(usageOf(source), usageOf(target), bytes, threshold));
      const targets = (named.length > 0 ? named : usable).filter((one) => fits(one, 0));
      const held = containers.byDisk.get(source.id);
      if (targets.length === 0) {
        this.#rotation.forget(held);
        continue;
      }
      for (const container of this.#candidates(held, perDisk)) {
        const { usedBytes } = container.row;
        if (container.disk !== source || (usedBytes === 0 && !source.isEmptying)) continue;
        const order = this.#choose(
          container,
          targets,
          (one, verdict) => verdict !== 'crowds' && fits(one, usedBytes),
        );
        if (order !== undefined) return order;
      }
    }
    // Shards of one shard set share a disk if the node had too few when they were made.
    for (const container of this.#candidates(containers.shards.crowded, MAX_CANDIDATES)) {
      const bytes = container.row.usedBytes + packBytes;
      const order = this.#choose(
        container,
        usable,
        (one, verdict) => verdict === 'spreads' && one.freeBytes >= bytes,
      );
      if (order !== undefined) return order;
    }
    return undefined;
  }

  /** Those of the next `limit` containers of a set that may move. */
  *#candidates(set: ReadonlySet<Container>, limit: number): Generator<Container, void> {
    for (const container of this.#rotation.next(set, limit)) {
      const isDue = isMovable(container) && !this.#failures.has(container);
      if (isDue && !this.#awaitsHome(container)) yield container;
    }
  }

  /** A move would make the row of a rebuilt shard forget the folder that it can return to. */
  #awaitsHome({ id, row, disk }: Container): boolean {
    if (row.mayReturn !== true || disk?.isEmptying === true) return false;
    const { disks, orphans } = this.#containers;
    const home = disks.all.find((one) => one.id === row.replacedDiskId);
    return (
      home !== undefined && (home.failure !== undefined || orphans.disksWith(id).includes(home))
    );
  }

  /** The move to the first suitable disk that has no orphan with the container's id. */
  #choose(
    container: Container,
    disks: readonly Disk[],
    suits: (target: Disk, verdict: MoveVerdict) => boolean,
  ): MoveOrder | undefined {
    const { orphans, shards } = this.#containers;
    const judge = shards.judgeMoves(container);
    const target = disks.find(
      (one) => suits(one, judge(one)) && !orphans.disksWith(container.id).includes(one),
    );
    return target && this.#orderOf(container, target);
  }

  #orderOf(container: Container, target: Disk): MoveOrder {
    const isAllowed = (): boolean => this.#isAllowed() && !target.isEmptying;
    const throttle = container.disk?.isEmptying === true ? this.#emptying : this.#evening;
    return { container, target, throttle, isAllowed, orphans: this.#containers.orphans };
  }
}
