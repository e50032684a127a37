/** Runs the databases of one copy: in a host, or else in the node's process (spec: O-132). */

import type { Logger, Runtime } from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { levelEngine } from '../db/engine/level/level-engine.js';
import { type Opening, openAs } from '../db/engine/opening.js';
import type { InstanceEngine, InstanceRows } from '../db/engine/types.js';
import { HostLink } from '../db/host/host-link.js';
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

export class CopyEngine {
  /** Why it runs in the node's process, although it should have a host. */
  problem: string | undefined;
  readonly #copy: Copy;
  readonly #options: EngineOptions;
  readonly #starts = new Semaphore(1);
  readonly #scans = new Semaphore(MAX_SCANS);
  #host: HostLink | undefined;

  constructor(copy: Copy, options: EngineOptions) {
    this.#copy = copy;
    this.#options = options;
  }

  /** `name` is that of its folder, below the root of the copy. */
  async open(how: Opening, name: string): Promise<InstanceRows> {
    const { drive, path, fs } = this.#copy;
    const host = await this.#starts.run(() => this.#hostIfAny());
    if (host !== undefined) return await drive.run(() => host.open(how, path + name), OPENING);
    const { copyEngine: engine = levelEngine } = this.#options.platform;
    return await drive.run(
      () => openAs({ engine, fileSystem: fs }, how, path + name),
      OPENING_HERE,
    );
  }

  scan<Result>(read: () => Promise<Result>): Promise<Result> {
    return this.#scans.run(() => this.#copy.drive.run(read, SCANNING));
  }

  /** Resolves when the host has ended, or its drive is known to hang. */
  async endHost(): Promise<void> {
    const host = this.#host;
    this.#host = undefined;
    this.problem = undefined;
    if (host === undefined) return;
    host.kill();
    await this.#copy.drive.release(() => host.exited);
  }

  async #hostIfAny(): Promise<HostLink | undefined> {
    const { platform, logger, timeoutMs, needsHost } = this.#options;
    const { drive, path, folderId: id } = this.#copy;
    if (this.#host?.isOver === false) return this.#host;
    if (platform.hosts === undefined || !needsHost() || this.problem !== undefined)
      return undefined;
    const host = new HostLink(platform.hosts, platform.runtime, () => drive.noteProgress());
    this.#host = host;
    try {
      await host.greet(platform.release);
    } catch (error) {
      host.kill();
      if (this.#host !== host) throw error;
      this.problem = messageOf(error);
      const { what, next } = describeLackOfHost(path, this.problem);
      logger.log('warn', `${what}. ${next}`);
      return undefined;
    }
    await drive
      .run(() => host.attach({ path, id, timeoutMs }))
      .catch((error) => {
        host.kill();
        throw error;
      });
    return host;
  }
}

export function describeLackOfHost(where: string, problem: string): { what: string; next: string } {
  return {
    what:
      `the metadata in ${where} has no process of its own, so the node may stop if that drive ` +
      `hangs: ${problem}`,
    next: 'Restart the node. If this returns, let it start processes, or raise its limit on tasks',
  };
}
