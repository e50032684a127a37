/** The program of a host. */

import type { Runtime, Timer } from 'kontiki';
import { Channel, type Handlers } from '../../rpc/channel.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import { openAs } from '../engine/opening.js';
import { digestPage } from '../engine/pages.js';
import type { InstanceEngine, InstanceRows, StoredSnapshot } from '../engine/types.js';
import { takeHostLock } from './host-lock.js';
import {
  HOST_ERRORS,
  type HostApi,
  type HostFolder,
  type OfDatabase,
  type OfSnapshot,
  type ParentApi,
} from './protocol.js';

export interface HostDependencies {
  readonly runtime: Runtime;
  readonly fileSystem: StoreFileSystem;
  readonly engine: InstanceEngine;
  readonly release: string | undefined;
  post(text: string): void;
  /** Ends the process. */
  onFailure(error: unknown): void;
}

interface Opened {
  readonly rows: InstanceRows;
  readonly snapshots: Map<number, StoredSnapshot>;
  staged: Map<string, string | undefined>;
}

/** How often within the drive's deadline a long call looks for progress. */
const LOOKS = 5;

function present<Value>(value: Value | undefined, what: string): Value {
  if (value === undefined) throw new Error(`${what} is not open`);
  return value;
}

export class Host {
  readonly #deps: HostDependencies;
  readonly #channel: Channel<HostApi, ParentApi>;
  readonly #databases = new Map<number, Opened>();
  #fs: StoreFileSystem | undefined;
  #lookMs = 0;

  constructor(deps: HostDependencies) {
    this.#deps = deps;
    this.#channel = new Channel({
      post: ({ text }) => deps.post(text),
      timers: deps.runtime.timers,
      handlers: this.#handlers(),
      errors: HOST_ERRORS,
      onFailure: deps.onFailure,
    });
  }

  receive(text: string): void {
    this.#channel.receive({ text, attachments: [] });
  }

  #handlers(): Handlers<HostApi> {
    const { engine, release } = this.#deps;
    const opened = ({ database }: OfDatabase): Opened =>
      present(this.#databases.get(database), 'the database');
    const state = (args: OfSnapshot): StoredSnapshot =>
      present(opened(args).snapshots.get(args.snapshot), 'the snapshot');
    return {
      greet: () => ({ release }),
      attach: (folder) => this.#attach(folder),
      open: async ({ database, how, directory }) => {
        const fileSystem = present(this.#fs, 'the folder');
        const rows = await this.#watch(openAs({ engine, fileSystem }, how, directory));
        this.#databases.set(database, { rows, snapshots: new Map(), staged: new Map() });
      },
      stage(args) {
        const { staged } = opened(args);
        for (const [key, record] of args.changes) staged.set(key, record ?? undefined);
      },
      write: (args) => {
        const { rows, staged } = opened(args);
        opened(args).staged = new Map();
        return this.#watch(rows.write(staged));
      },
      tables: (args) => opened(args).rows.tables(),
      verify: (args) => opened(args).rows.verify(args.name),
      checkpoint: (args) => this.#watch(opened(args).rows.checkpoint()),
      verifyCheckpoint: (args) => opened(args).rows.verifyCheckpoint(),
      close: (args) => {
        const { rows } = opened(args);
        this.#databases.delete(args.database);
        return this.#watch(rows.close());
      },
      snapshot: (args) =>
        void opened(args).snapshots.set(args.snapshot, opened(args).rows.snapshot()),
      getMany: (args) => state(args).getMany(args.keys),
      scan: (args) => state(args).scan(args.range, args.count),
      digest: (args) => digestPage(state(args), args.before, args.count),
      release(args) {
        const snapshot = state(args);
        opened(args).snapshots.delete(args.snapshot);
        return snapshot.close();
      },
    };
  }

  /** The pin and the lock last until the process ends. */
  async #attach({ path, id, timeoutMs }: HostFolder): Promise<void> {
    const { runtime, fileSystem } = this.#deps;
    const pin = await fileSystem.pin(path);
    if (pin.id !== id) throw new Error('another directory is there');
    // The lock of the host before may outlast its channel by a moment.
    await takeHostLock(runtime, { fs: pin.fs, path }, timeoutMs / 2);
    this.#fs = pin.fs;
    this.#lookMs = timeoutMs / LOOKS;
  }

  /** A call may wait for the compaction of a gigabyte, so its deadline is on progress. */
  async #watch<Result>(call: Promise<Result>): Promise<Result> {
    const { runtime, engine } = this.#deps;
    let timer: Timer | undefined;
    const look = async (before: string | undefined): Promise<void> => {
      // A look that fails shows no progress, and the call then misses its deadline.
      const now = await engine.activity?.().catch(() => before);
      if (timer === undefined) return;
      if (before !== undefined && now !== before) this.#channel.notify('progress', {});
      lookLater(now);
    };
    const lookLater = (before?: string): void => {
      timer = runtime.timers.schedule(this.#lookMs, () => void look(before));
    };
    lookLater();
    try {
      return await call;
    } finally {
      timer?.cancel();
      timer = undefined;
    }
  }
}
