import { ClassicLevel } from 'classic-level';
import type { VirtualFileSystem } from 'kontiki';
import { messageOf } from '../../model/errors.js';
import { corruption, DatabaseError, unavailable } from '../records.js';
import type { Batch, DatabaseEngine, StoredRows, StoredSnapshot } from './types.js';

const OPTIONS = { cacheSize: 8 * 1024 * 1024, maxOpenFiles: 256 } as const;
const READ_AHEAD_BYTES = 512 * 1024;

/** LevelDB, which works only on the machine's file system. */
export const levelEngine: DatabaseEngine = {
  create: (directory, fileSystem) => LevelRows.open(directory, fileSystem, true),
  open: (directory, fileSystem) => LevelRows.open(directory, fileSystem, false),
};

class LevelRows implements StoredRows {
  readonly #level: ClassicLevel<string, string>;
  readonly #fileSystem: VirtualFileSystem;

  private constructor(level: ClassicLevel<string, string>, fileSystem: VirtualFileSystem) {
    this.#level = level;
    this.#fileSystem = fileSystem;
  }

  static async open(
    directory: string,
    fileSystem: VirtualFileSystem,
    createIfMissing: boolean,
  ): Promise<LevelRows> {
    const level = new ClassicLevel<string, string>(directory, { ...OPTIONS, createIfMissing });
    const rows = new LevelRows(level, fileSystem);
    await level.open().catch(rows.#fail);
    return rows;
  }

  get(key: string): string | undefined {
    try {
      return this.#level.getSync(key);
    } catch (error) {
      return this.#fail(error);
    }
  }

  snapshot(): StoredSnapshot {
    const level = this.#level;
    const snapshot = level.snapshot();
    const iterators: { close(): Promise<void> }[] = [];
    return {
      get: (key) => {
        try {
          return level.getSync<string, string>(key, { snapshot });
        } catch (error) {
          return this.#fail(error);
        }
      },
      scan: ({ from, end, isBulk = false }) => {
        const iterator = level.iterator({
          gte: from,
          lt: end,
          snapshot,
          highWaterMarkBytes: READ_AHEAD_BYTES,
          ...(isBulk && { fillCache: false }),
        });
        iterators.push(iterator);
        return {
          next: (count) => iterator.nextv(count).catch(this.#fail),
          seek: (key) => iterator.seek(key),
        };
      },
      async close() {
        await Promise.all(iterators.map((iterator) => iterator.close()));
        await snapshot.close();
      },
    };
  }

  async write(rows: Batch): Promise<void> {
    const batch = this.#level.batch();
    for (const [key, record] of rows) {
      if (record === undefined) batch.del(key);
      else batch.put(key, record);
    }
    await batch.write({ sync: true }).catch(this.#fail);
    // LevelDB does not sync the directory entry of a new log file.
    await this.#fileSystem.syncDirectory(this.#level.location);
  }

  close(): Promise<void> {
    return this.#level.close();
  }

  readonly #fail = (error: unknown): never => {
    const directory = this.#level.location;
    const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
    const code = (cause as { code?: unknown } | undefined)?.code;
    if (code === 'LEVEL_CORRUPTION') throw corruption(directory, messageOf(cause), cause);
    if (code !== 'LEVEL_LOCKED') throw unavailable(directory, cause);
    const next = 'stop that one, or choose another directory';
    throw new DatabaseError(
      'Unavailable',
      `another process uses the database ${directory}: ${next}`,
    );
  };
}
