import { resolve } from 'kontiki/internal';
import { codeOf } from '../../common/files.js';
import { randomUuid } from '../../common/ids.js';
import { logEvent } from '../../common/log-events.js';
import { allFinished } from '../../common/tasks.js';
import { isDriveError, isOutOfSpace, isReadOnly, permissionAdviceFor } from '../../drive/errors.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { joinOverlapping } from '../../rpc/api/drives.js';
import type { Environment } from '../environment.js';
import { DISKS, EMPTYING } from '../storage/rows.js';
import { Disk, type DiskFailure, diskFailureOf } from './disk.js';
import { isEmptyDisk, isMounted } from './disk-identity.js';
import { renewMark } from './disk-marks.js';
import { DiskOpener, type DiskOwner } from './disk-opener.js';

const MISSING: DiskFailure = { state: 'missing', problem: 'it is missing' };
const REPLACED: DiskFailure = { state: 'replaced', problem: 'another disk is at its path' };

const IF_TYPO = 'If that path is mistyped, run `kontiki-objectstore disk empty` for it';

/** Where a node looks for its disks. */
export interface DiskPaths {
  /** Those that the options name. */
  readonly disks: readonly string[];
  /** Is used if they name none, unless the node has its containers elsewhere. */
  readonly defaultDisk?: string | undefined;
}

export interface DiskEvents {
  /** It has failed or returned, or has become read-only or ceased to be. */
  onChange(disk: Disk): void;
  /** A disk has become slow, or has ceased to be. */
  onPace(): void;
  /** Whether nothing still works on what the disk with this id had when it failed. */
  mayReturn(id: string): boolean;
  /** Takes in the folders of a disk that has returned. Nothing else uses the disk before that. */
  scan(disk: Disk): Promise<void>;
}

/** The disks of a datanode, and the changes of their states; see `disk.ts`. */
export class Disks {
  readonly all: Disk[] = [];
  readonly #environment: Environment;
  readonly #opener: DiskOpener;
  readonly #events: DiskEvents;
  /** Why each disk that holds containers and is not named could not be opened, by its id. */
  readonly #unnamedFailures = new Map<string, DiskFailure>();
  /** The paths that are being checked. */
  readonly #checking = new Set<string>();
  /** The paths that are getting a new mark. */
  readonly #marking = new Set<string>();
  /** The disks whose folders are being taken in. */
  readonly #returning = new Set<Disk>();

  constructor(environment: Environment, owner: DiskOwner, events: DiskEvents) {
    this.#environment = environment;
    this.#opener = new DiskOpener(environment, owner);
    this.#events = events;
    environment.queues.onPace = (path) => {
      for (const disk of [...this.working, ...this.#returning].filter((one) => one.path === path)) {
        const { drive } = disk.queue;
        if (drive.pace === 'hung') this.fail(disk, drive.timeout);
        else events.onPace();
      }
    };
  }

  /** Those that can be read. */
  get working(): Disk[] {
    return this.all.filter(({ failure }) => failure === undefined);
  }

  /** The disks for new data: those that take writes and are not being emptied, if there are any. */
  get lasting(): Disk[] {
    const writable = this.all.filter(({ isWritable }) => isWritable);
    const lasting = writable.filter(({ isEmptying }) => !isEmptying);
    return lasting.length > 0 ? lasting : writable;
  }

  /**
   * Opens or formats each named path; one that cannot be used is kept, with its failure. Then it
   * opens the disks in `usedIds` that no path has led to, so that an omission drops no disk.
   */
  async open(paths: DiskPaths, usedIds: ReadonlySet<string>): Promise<void> {
    const { index, runtime, logger } = this.#environment;
    const known = await index.all(DISKS);
    const used = known.filter(([id]) => usedIds.has(id));
    await index.flush();
    const fallback = paths.defaultDisk === undefined ? [] : [resolve(paths.defaultDisk)];
    const usesDefault = used.length === 0 || used.some(([, path]) => fallback.includes(path));
    const given = paths.disks.length === 0 && usesDefault ? fallback : paths.disks;
    const named = [...new Set(given.map((path) => resolve(path)))];
    for (const path of await this.#opener.currentFirst(named)) {
      const formerId = known.findLast(([, formerPath]) => formerPath === path)?.[0];
      try {
        const disk = await this.#open(path, formerId !== undefined);
        this.all.push(disk);
        const isKnown = formerId !== undefined || known.some(([id]) => id === disk.id);
        if (used.length > 0 && !isKnown) logger.log('warn', `the disk ${path} is new. ${IF_TYPO}`);
      } catch (error) {
        const disk = new Disk(formerId ?? randomUuid(runtime), path, this.#environment);
        disk.isEmptying = index.get(EMPTYING, disk.id) === true;
        this.all.push(disk);
        this.#markFailed(disk, error);
      }
    }
    this.all.sort((a, b) => named.indexOf(a.path) - named.indexOf(b.path));
    for (const [id, path] of used) {
      if (this.find(id) !== undefined) continue;
      const own = paths.disks.length === 0 ? fallback : [];
      await this.#openUnnamed(id, [...fallback, path], own);
    }
    this.#relateDevices();
  }

  /** The disk with this id, if it works. */
  find(id: string): Disk | undefined {
    return this.all.find((disk) => disk.id === id && disk.failure === undefined);
  }

  /** Whether the disk with this id is one of this node's, in use or not. */
  owns(id: string): boolean {
    return this.#environment.index.get(DISKS, id) !== undefined;
  }

  /** Where a disk was last seen, and why it is not in use if it is not. */
  describe(id: string): { readonly path: string; readonly failure: DiskFailure | undefined } {
    const disk = this.find(id) ?? this.all.find((one) => one.id === id);
    const path = disk?.path ?? this.#environment.index.get(DISKS, id) ?? id;
    if (disk !== undefined) return { path, failure: disk.failure };
    const other = this.all.find((one) => one.path === path);
    // A path that cannot be opened has the id of any one of the disks that it has had.
    if (other !== undefined) return { path, failure: other.failure ?? REPLACED };
    return { path, failure: this.#unnamedFailures.get(id) ?? MISSING };
  }

  /** Whether another disk works at the path that this one had. */
  isReplaced(id: string): boolean {
    const { path } = this.describe(id);
    return this.working.some((other) => other.path === path && other.id !== id);
  }

  /** The disk for a new container: a prompt one with the most space for each open container. */
  choose(openContainersOn: (disk: Disk) => number): Disk | undefined {
    const score = (disk: Disk): number => disk.freeBytes / (1 + openContainersOn(disk));
    const enoughBytes = 2 * this.#environment.settings.packBytes;
    const best = this.lasting.filter(
      ({ isNamed, isPrompt, freeBytes }) => isNamed && isPrompt && freeBytes >= enoughBytes,
    );
    return (best.length > 0 ? best : this.lasting).sort((a, b) => score(b) - score(a))[0];
  }

  /** The disk that an operator names. */
  at(path: string): Disk {
    const disk = this.all.find((one) => one.path === path);
    if (disk !== undefined) return disk;
    const paths = this.all.map((one) => one.path).join(', ');
    throw new StoreError(
      'InvalidArgument',
      `the node has no disk at ${path}. Its disks are ${paths}`,
    );
  }

  /** Begins or ends the emptying of a disk. It is durable with the next flush. */
  setEmptying(disk: Disk, isEmptying: boolean): void {
    this.#environment.index.write((tx) =>
      isEmptying ? tx.put(EMPTYING, disk.id, true) : tx.delete(EMPTYING, disk.id),
    );
    disk.isEmptying = isEmptying;
  }

  /** Draws the consequences of a failed write or fsync. */
  onWriteError(disk: Disk, error: unknown): void {
    if (isOutOfSpace(error)) disk.consume(Number.MAX_SAFE_INTEGER);
    else if (isReadOnly(error)) this.#markReadOnly(disk, error);
    else if (isDriveError(error)) this.fail(disk, error);
  }

  fail(disk: Disk, cause: unknown): void {
    if (disk.failure !== undefined) return;
    this.#markFailed(disk, cause);
    this.#environment.files.forgetDirectory(disk.path);
    this.#relateDevices();
    this.#events.onChange(disk);
  }

  /**
   * Measures each disk, notices one that is gone, swapped or read-only, and takes one into use that
   * has recovered or was replaced. A disk whose last check has not ended is left out.
   */
  check(): Promise<void> {
    const due = this.all.filter(({ path }) => !this.#checking.has(path));
    const checks = due.map((disk) => {
      this.#checking.add(disk.path);
      const checked = disk.failure === undefined ? this.#checkWorking(disk) : this.#tryAgain(disk);
      return checked.finally(() => this.#checking.delete(disk.path));
    });
    return allFinished(checks);
  }

  /** See `disk-marks.ts`. A disk that cannot be marked now, as a full one, keeps its old mark. */
  async renewMarks(): Promise<void> {
    const idle = this.all.filter(({ isWritable, path }) => isWritable && !this.#marking.has(path));
    await Promise.all(idle.map((disk) => this.#renewMark(disk)));
  }

  /** Stops reporting a failed disk that no option names. */
  forgetUnnamed(path: string): void {
    const isGone = (disk: Disk): boolean => !disk.isNamed && disk.failure !== undefined;
    const n = this.all.findIndex((disk) => disk.path === path && isGone(disk));
    if (n >= 0) this.all.splice(n, 1);
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((disk) => this.#opener.release(disk)));
  }

  async #renewMark(disk: Disk): Promise<void> {
    const { fs, logger } = this.#environment;
    this.#marking.add(disk.path);
    try {
      if (await isMounted(fs, disk)) await renewMark(this.#environment, disk);
    } catch (error) {
      if (!isOutOfSpace(error)) this.onWriteError(disk, error);
      const level = isOutOfSpace(error) ? 'debug' : 'warn';
      logger.log(level, `the disk ${disk.path} was not marked: ${messageOf(error)}`);
    }
    this.#marking.delete(disk.path);
  }

  async #checkWorking(disk: Disk): Promise<void> {
    const { fs } = disk;
    const { backoff } = disk.queue;
    try {
      await this.#opener.checkIdentity(disk);
      await disk.measure();
      if (!(await fs.isWritable(disk.path))) {
        // That call also says no when the disk has just gone, which this one tells apart.
        await this.#opener.checkIdentity(disk);
        if (disk.isWritable) this.#markReadOnly(disk, await this.#whyUnwritable(disk));
        return;
      }
      if (!disk.isReadOnly || !backoff.isOver || (await this.#opener.isStillDenied(disk))) return;
      await this.#opener.lock(disk);
      await this.#opener.probe(disk);
      disk.markWritable();
      this.#environment.logger.log('warn', `the disk ${disk.path} takes writes again`);
      this.#events.onChange(disk);
    } catch (error) {
      if (codeOf(error) === 'EMFILE' || codeOf(error) === 'ENFILE') return;
      if (disk.isReadOnly && isReadOnly(error)) backoff.noteFailure(error);
      else this.fail(disk, error);
    }
  }

  /** Only the error of a write tells a wrong owner from a read-only file system. */
  async #whyUnwritable(disk: Disk): Promise<unknown> {
    const error = await this.#opener.probe(disk).catch((cause) => cause);
    return permissionAdviceFor(error) ? error : new Error('its file system refuses writes');
  }

  /** Opens what is at the path of a failed disk: that disk again, a former one, or an empty one. */
  async #tryAgain(failed: Disk): Promise<void> {
    const { fs, logger, signal } = this.#environment;
    const { path, queue } = failed;
    await this.#opener.release(failed);
    if (!queue.drive.isIdle) return;
    let disk: Disk | undefined;
    let isBack = false;
    try {
      if (await isEmptyDisk(fs, path)) {
        // One that was emptied was taken out on purpose, and its mount point is no new disk.
        if (!failed.isNamed || failed.isEmptying) return;
      } else if (!queue.backoff.isOver) return;
      const identity = await this.#opener.identify(path);
      if (identity !== undefined && !this.#events.mayReturn(identity.id)) return;
      // After a start, `failed` may have the id of any disk that the path has had.
      isBack = identity !== undefined;
      disk = await this.#open(path, true);
      disk.isNamed = failed.isNamed;
      if (!disk.isReadOnly) await this.#opener.probe(disk);
      this.#returning.add(disk);
      await this.#events.scan(disk);
    } catch (error) {
      signal.throwIfAborted();
      // Why it has failed is reported, unless it gets further now.
      if (disk !== undefined) this.fail(disk, error);
      else logger.log('debug', `the disk ${path} still cannot be used: ${messageOf(error)}`);
    }
    if (disk === undefined) return;
    this.#returning.delete(disk);
    const n = this.all.indexOf(failed);
    this.all.splice(n < 0 ? this.all.length : n, 1, disk);
    if (disk.failure !== undefined) return;
    if (isBack)
      logger.log('warn', `the disk ${path} is in use again`, logEvent({ code: 'disk-back' }));
    this.#relateDevices();
    this.#events.onChange(disk);
    if (disk.isWritable) await this.#renewMark(disk);
  }

  #markReadOnly(disk: Disk, cause: unknown): void {
    if (!disk.isWritable) return;
    disk.markReadOnly(cause);
    disk.queue.backoff.noteFailure(cause);
    const what = `the disk ${disk.path} is only read from now on: ${messageOf(cause)}`;
    const text = [what, permissionAdviceFor(cause) ?? []].flat().join('. ');
    this.#environment.logger.log('error', text, logEvent({ code: 'disk-read-only' }));
    this.#events.onChange(disk);
  }

  #markFailed(disk: Disk, cause: unknown): void {
    disk.giveUp(cause);
    disk.queue.backoff.noteFailure(cause);
    const { path } = disk;
    const event = logEvent({ code: 'disk-failed', path, isIoError: isDriveError(cause) });
    const text = `the disk ${path} is not used: ${messageOf(cause)}`;
    this.#environment.logger.log('error', text, event);
  }

  /** Folders on one file system have its space once, and volumes that share a drive are one. */
  #relateDevices(): void {
    const { working } = this;
    const drives = joinOverlapping(working.map(({ device, id }) => device?.drive ?? id));
    for (const [n, disk] of working.entries()) {
      disk.device &&= { ...disk.device, drive: drives[n] as string };
      const { fileSystem } = disk.device ?? {};
      disk.shares = working.filter(({ device }) => device?.fileSystem === fileSystem).length;
    }
  }

  #open(path: string, wasUsed: boolean): Promise<Disk> {
    const isReturning = (id: string) => [...this.#returning].find((disk) => disk.id === id);
    return this.#opener.open(path, wasUsed, (id) => this.find(id) ?? isReturning(id));
  }

  /** The default disk, `own`, needs no name. Its path changes when the node's directory moves. */
  async #openUnnamed(id: string, paths: readonly string[], own: readonly string[]): Promise<void> {
    const { logger } = this.#environment;
    for (const path of paths) {
      if (this.all.some((disk) => disk.path === path)) continue;
      try {
        if ((await this.#opener.identify(path))?.id !== id) continue;
        const disk = await this.#open(path, true);
        disk.isNamed = own.includes(path);
        this.all.push(disk);
        if (disk.isNamed) return;
        logger.log('warn', `the disk ${path} holds containers, and is used: name it with --disk`);
        return;
      } catch (error) {
        this.#unnamedFailures.set(id, diskFailureOf(error));
      }
    }
  }
}
