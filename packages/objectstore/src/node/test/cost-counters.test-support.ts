/** Counts what a node in this process does, at the seams of its platform. */
import { mock } from 'node:test';
import { promiseHooks } from 'node:v8';
import type { VirtualFile } from 'kontiki';
import { Database } from '../../db/database.js';
import { levelEngine } from '../../db/engine/level/level-engine.js';
import type { InstanceEngine, InstanceRows } from '../../db/engine/types.js';
import { FLUSHES } from '../../db/flushes.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { ThreadPlatform } from '../gateway/platform.js';
import { machinePlatform, type Platform } from '../platform.js';

const SYNCS = ['sync', 'datasync', 'writeThrough'] as const;
/** A thread reports its requests by a timer, however many there are. */
const ONLY_METRICS = /^\[\[0,"served",-1,\{[^{}]*\}\]\]$/;
/** The SCM works for containers, and not for requests. */
const isOfRequests = (directory: string): boolean => !/[\\/]scm[\\/]/.test(directory);

export class CostCounters {
  readonly totals = { reads: 0, writes: 0, syncs: 0, messages: 0, promises: 0 };
  #databases: Database[] = [];

  constructor() {
    const open = Database.open.bind(Database);
    mock.method(Database, 'open', async (options: Parameters<typeof open>[0]) => {
      const database = await open(options);
      this.#databases.push(database);
      return database;
    });
    promiseHooks.onInit(() => this.totals.promises++);
  }

  /** Brings the changes so far to the engines, where they are counted. */
  async flush(): Promise<void> {
    for (const database of this.#databases) await database.flush();
  }

  /** For the next node. The one before must have stopped. */
  newPlatform(): Platform {
    const real = machinePlatform();
    const threads = real.threads?.();
    this.#databases = [];
    this.#watchFiles(real.fileSystem);
    return {
      ...real,
      hosts: undefined,
      copyEngine: this.#watchedEngine(),
      threads: () => threads && this.#watchedThreads(threads),
    };
  }

  #watchFiles(fs: StoreFileSystem): void {
    const [open, syncDirectory] = [fs.open.bind(fs), fs.syncDirectory.bind(fs)];
    const counted = <Args extends unknown[]>(sync: (...args: Args) => Promise<void>) => {
      return (...args: Args) => {
        this.totals.syncs++;
        return sync(...args);
      };
    };
    const watch = (file: VirtualFile): VirtualFile => {
      for (const name of SYNCS) {
        const sync = file[name] as ((...args: unknown[]) => Promise<void>) | undefined;
        if (sync !== undefined) file[name] = counted(sync.bind(file));
      }
      return file;
    };
    fs.open = (path, flags) => open(path, flags).then(watch);
    fs.syncDirectory = counted(syncDirectory);
  }

  #watchedEngine(): InstanceEngine {
    const watch = (directory: string, rows: InstanceRows): InstanceRows => {
      if (!isOfRequests(directory)) return rows;
      const [snapshot, write] = [rows.snapshot.bind(rows), rows.write.bind(rows)];
      rows.snapshot = () => {
        const state = snapshot();
        const getMany = (keys: readonly string[]) => {
          this.totals.reads += keys.length;
          return state.getMany(keys);
        };
        return { ...state, getMany };
      };
      rows.write = (batch) => {
        const keys = [...batch.keys()].filter((key) => !key.startsWith(FLUSHES.prefix));
        this.totals.writes += keys.length;
        // One for the rows, and one for their witness.
        this.totals.syncs += 2;
        return write(batch);
      };
      return rows;
    };
    return {
      ...levelEngine,
      open: async (directory, ...rest) =>
        watch(directory, await levelEngine.open(directory, ...rest)),
    };
  }

  #watchedThreads(real: ThreadPlatform): ThreadPlatform {
    const start: ThreadPlatform['start'] = ({ onMessage, onExit }) => {
      const handle = real.start({
        onExit,
        onMessage: (batch) => {
          if (!ONLY_METRICS.test(batch.text)) this.totals.messages++;
          onMessage(batch);
        },
      });
      const post: typeof handle.post = (batch, moved) => {
        this.totals.messages++;
        handle.post(batch, moved);
      };
      return { ...handle, post };
    };
    return { ...real, start };
  }
}
