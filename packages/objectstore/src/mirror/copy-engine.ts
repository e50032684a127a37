/**
 * Runs the databases of one copy: in a host, or else in the node's process (spec: O-132). A host
 * that ends is replaced at the next `open` (spec: O-132c).
 */

import type { Logger, Runtime } from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { logEvent } from '../common/log-events.js';
import { levelEngine } from '../db/engine/level/level-engine.js';
import { type Opening, openAs } from '../db/engine/opening.js';
import type { InstanceEngine, InstanceRows } from '../db/engine/types.js';
import { type Ending, HostEnded, HostLink } from '../db/host/host-link.js';
import type { HostPlatform } from '../db/host/protocol.js';
import type { Drive } from '../drive/drive.js';
import { messageOf } from '../model/errors.js';
import type { Root } from './trees.js';

export interface EnginePlatform {
  /** That of each copy. Only the simulator sets it. */
  readonly copyEngine?: InstanceEngine | undefined;
  readonly runtime: Runtime;
  readonly release?: string | undefined;
  /** Without it, all databases run in the node's process. */
  readonly hosts?: HostPlatform | undefined;
}

export interface EngineOptions {
  readonly platform: EnginePlatform;
  readonly logger: Logger;
  readonly timeoutMs: number;
  /** False while the node has a single drive, and so could only wait for it (spec: O-80b). */
  needsHost(): boolean;
}

interface Copy extends Root {
  readonly drive: Drive;
  readonly folderId: string | undefined;
}

/** It may wait for a compaction, whose progress a host reports. */
export const WRITING = { patience: 3, isCompound: true };
const OPENING = { ...WRITING, undo: (rows: InstanceRows) => rows.close() };
/** In this process, each file that it reads has a deadline of its own. */
const OPENING_HERE = { ...OPENING, patience: 1000 };
/** A scan may have to skip millions of deleted rows. */
const SCANNING = { patience: 20, isCompound: true };
const MAX_SCANS = 4;

/** How many hosts may end in each way within a time, before the copy gets no further one. */
const LIMITS = {
  /** Memory is too short for a further process, so the databases then run in the node's. */
  killed: { count: 10, withinMs: 60_000 },
  /** A bad sector in a mapped table crashes every host, so the copy then counts as broken. */
  crashed: { count: 3, withinMs: 3_600_000 },
} as const;

export class CopyEngine {
  /** Why it runs in the node's process, although it should have a host. */
  problem: string | undefined;
  readonly #copy: Copy;
  readonly #options: EngineOptions;
  readonly #starts = new Semaphore(1);
  readonly #scans = new Semaphore(MAX_SCANS);
  readonly #onHostEnded: () => void;
  readonly #hostsOfRows = new WeakMap<InstanceRows, HostLink>();
  #host: HostLink | undefined;
  /** The hosts that have ended by themselves, within the times of `LIMITS`. */
  #ends: { readonly ending: keyof typeof LIMITS; readonly atMs: number }[] = [];

  /** `onHostEnded` is called when a host has ended without being asked to. */
  constructor(copy: Copy, options: EngineOptions, onHostEnded: () => void) {
    this.#copy = copy;
    this.#options = options;
    this.#onHostEnded = onHostEnded;
  }

  /** `name` is that of its folder, below the root of the copy. */
  async open(how: Opening, name: string): Promise<InstanceRows> {
    const { drive, path, fs } = this.#copy;
    for (;;) {
      const host = await this.#starts.run(() => this.#hostIfAny());
      if (host === undefined) break;
      try {
        const rows = await drive.run(() => host.open(how, path + name), OPENING);
        this.#hostsOfRows.set(rows, host);
        return rows;
      } catch (error) {
        // Half a new database cannot be opened or created again.
        if (how === 'create' || !(error instanceof HostEnded) || !isLost(host.ending)) throw error;
      }
    }
    const { copyEngine: engine = levelEngine } = this.#options.platform;
    return await drive.run(
      () => openAs({ engine, fileSystem: fs }, how, path + name),
      OPENING_HERE,
    );
  }

  /** Whether the host of this database has ended by itself, so that it can be opened again. */
  hasLost(rows: InstanceRows): boolean {
    return isLost(this.#hostsOfRows.get(rows)?.ending);
  }

  scan<Result>(read: () => Promise<Result>): Promise<Result> {
    return this.#scans.run(() => this.#copy.drive.run(read, SCANNING));
  }

  /** Resolves when the host has ended, or its drive is known to hang. */
  async endHost(): Promise<void> {
    const host = this.#host;
    this.#host = undefined;
    this.problem = undefined;
    this.#ends = [];
    if (host === undefined) return;
    host.kill();
    await this.#copy.drive.release(() => host.exited);
  }

  async #hostIfAny(): Promise<HostLink | undefined> {
    const { platform, needsHost } = this.#options;
    while (this.#host === undefined || this.#host.ending !== undefined) {
      const before = this.#host;
      // The host before may have a write pending until it has exited.
      if (isLost(before?.ending)) await this.#copy.drive.run(async () => before?.exited, WRITING);
      if (this.#host !== before) throw new Error('its copy was given up');
      if (this.#hasReached('crashed')) throw keepsCrashing(before);
      if (this.#hasReached('killed')) this.#runHere('its processes keep being killed');
      if (platform.hosts === undefined || !needsHost() || this.problem !== undefined)
        return undefined;
      await this.#start(platform.hosts);
    }
    return this.#host;
  }

  /** Resolves also if the new host has ended, or cannot be used. */
  async #start(hosts: HostPlatform): Promise<void> {
    const { platform, timeoutMs } = this.#options;
    const { drive, path, folderId: id } = this.#copy;
    const host = new HostLink(hosts, platform.runtime, () => drive.noteProgress());
    this.#host = host;
    let hasGreeted = false;
    const hasRun = (): boolean => hasGreeted || host.ending === 'killed';
    void host.exited.then(() => hasRun() && this.#noteEnd(host));
    try {
      await host.greet(platform.release);
      hasGreeted = true;
      await drive.run(() => host.attach({ path, id, timeoutMs }));
    } catch (error) {
      host.kill();
      if (this.#host !== host || (hasGreeted && !isLost(host.ending))) throw error;
      if (!hasRun()) {
        this.#host = undefined;
        this.#runHere(messageOf(error));
      }
    }
  }

  #noteEnd(host: HostLink): void {
    const { ending } = host;
    if (this.#host !== host || !isLost(ending)) return;
    const { platform, logger } = this.#options;
    this.#ends.push({ ending, atMs: platform.runtime.clock.nowMs() });
    const what = `the process for the metadata in ${this.#copy.path} has ended (${host.reason})`;
    const text = `${what}. Changes wait while a new one opens the same copy`;
    logger.log('warn', text, logEvent({ code: 'host-ended' }));
    this.#onHostEnded();
  }

  #hasReached(ending: keyof typeof LIMITS): boolean {
    const nowMs = this.#options.platform.runtime.clock.nowMs();
    this.#ends = this.#ends.filter((one) => nowMs - one.atMs < LIMITS[one.ending].withinMs);
    return this.#ends.filter((one) => one.ending === ending).length >= LIMITS[ending].count;
  }

  #runHere(problem: string): void {
    if (this.problem !== undefined) return;
    this.problem = problem;
    const { what, next } = describeLackOfHost(this.#copy.path, problem);
    this.#options.logger.log('warn', `${what}. ${next}`);
  }
}

const keepsCrashing = (host: HostLink | undefined): Error =>
  Object.assign(new Error(`the process of its databases keeps crashing (${host?.reason})`), {
    code: 'EIO',
  });

const isLost = (ending: Ending | undefined): ending is keyof typeof LIMITS =>
  ending === 'killed' || ending === 'crashed';

export function describeLackOfHost(where: string, problem: string): { what: string; next: string } {
  return {
    what:
      `the metadata in ${where} has no process of its own, so the node may stop if that drive ` +
      `hangs: ${problem}`,
    next: 'Restart the node. If this returns, let it start processes, or raise its limit on tasks',
  };
}
