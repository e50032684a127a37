/** Brings the OM's length of a synced file up to that on the datanodes (spec: O-61, O-64). */
import { numberKey, numberOfKey, textOfKey } from '../db/keys.js';
import type { Reader } from '../db/types.js';
import type { BlockRef } from '../model/blocks.js';
import { isStoreError, StoreError } from '../model/errors.js';
import type { BucketName } from '../model/namespace.js';
import type { FoundKey, ReadOptions } from '../rpc/api/om-api.js';
import type { ServiceClient } from '../rpc/control/service.js';
import type { SyncedFileCommands } from './methods/synced-files.js';
import { endOfLinks, findBucket } from './state/buckets.js';
import { blocksOf } from './state/content.js';
import { countersOf } from './state/counters.js';
import { findSlot } from './state/entries.js';
import { blockRefOf } from './state/key-rows.js';
import { MAX_COUNTS } from './state/limits.js';
import { keySource } from './state/sources.js';
import { syncedRowOf } from './state/synced-rows.js';
import { OPEN_KEYS, RECOVERING } from './state/tables.js';

export interface FileSettlerDependencies {
  /** Reads this member's database. */
  read<Result>(body: (reader: Reader) => Result): Result;
  readonly om: ServiceClient<SyncedFileCommands>;
  /** See `measureBlock`. */
  measure(block: BlockRef, isFinal: boolean): Promise<BlockRef>;
}

/** The replies of `getKey` and `lookup`. */
type KeyReply = FoundKey | { readonly key?: FoundKey };

const FILES_AT_ONCE = 32;

export class FileSettler {
  readonly #deps: FileSettlerDependencies;

  constructor(deps: FileSettlerDependencies) {
    this.#deps = deps;
  }

  /** Serves a read of one key, with all that was synced if it is open. */
  async read(read: () => Promise<unknown>, { withBlocks, select }: ReadOptions): Promise<unknown> {
    const reply = (await read()) as KeyReply;
    const found = typeof reply.key === 'string' ? (reply as FoundKey) : reply.key;
    if (found?.openId === undefined) return reply;
    try {
      await this.#settle(found.openId, found.key, false);
    } catch (error) {
      // A caller that wants no bytes, such as one that is about to delete it, gets the OM's length.
      if (withBlocks || select || !isStoreError(error, 'Unavailable')) throw error;
    }
    return await read();
  }

  /** Closes a file whose recovery has begun. `key` is its path, if that is known. */
  async recover(openId: number, key?: string): Promise<void> {
    await this.#settle(openId, key, true);
    if (key === undefined || !(await this.#deps.read((reader) => syncedRowOf(reader, openId))))
      return;
    // The caller's next attempt finds it closed by `recoverAll`.
    throw new StoreError('Unavailable', 'the file was moved during its recovery: try again');
  }

  /** Closes the abandoned files, and those whose recovery was interrupted. */
  async recoverAll(signal: AbortSignal): Promise<void> {
    const rows = await this.#deps.read((reader) =>
      reader.scan(RECOVERING).take(MAX_COUNTS.openKeys),
    );
    let failure: PromiseRejectedResult | undefined;
    while (rows.length > 0 && !signal.aborted) {
      const some = rows.splice(0, FILES_AT_ONCE).map(([id]) => this.recover(numberOfKey(id)));
      const results = await Promise.allSettled(some);
      failure ??= results.find((result) => result.status === 'rejected');
    }
    if (failure !== undefined) throw failure.reason;
  }

  /**
   * Lets the next snapshot of a bucket hold all that was synced (spec: O-76). A snapshot is most
   * wanted when something fails, so if the datanodes do not reply it gets the OM's lengths
   * (spec: O-76a).
   */
  async settleBucket(name: BucketName): Promise<void> {
    await this.#settleEach(await this.#deps.read((reader) => syncedFilesIn(reader, name)));
  }

  /** The same for all buckets, before a point of the copy that an operator waits for. */
  async settleAll(): Promise<void> {
    const files = await this.#deps.read(syncedFiles);
    await this.#settleEach(files.map(([id]) => numberOfKey(id)));
  }

  async #settleEach(openIds: number[]): Promise<void> {
    try {
      while (openIds.length > 0) {
        const some = openIds.splice(0, FILES_AT_ONCE);
        const results = await Promise.allSettled(
          some.map((id) => this.#settle(id, undefined, false)),
        );
        for (const result of results) if (result.status === 'rejected') throw result.reason;
      }
    } catch (error) {
      if (!isStoreError(error)) throw error;
    }
  }

  async #settle(openId: number, path: string | undefined, isFinal: boolean): Promise<void> {
    const { read, om, measure } = this.#deps;
    const last = await read(async (reader) =>
      (await blocksOf(reader, (await syncedRowOf(reader, openId))?.data)).at(-1),
    );
    const known = last && blockRefOf(last);
    const block = known && (await measure(known, isFinal));
    if (!isFinal && block?.length === known?.length) return;
    const key = path ?? (await read((reader) => pathOf(reader, openId)));
    await om.call('settleFile', { openId, key, isFinal, ...(block && { block }) });
  }
}

async function syncedFiles(reader: Reader) {
  if (countersOf(reader).openKeys === 0) return [];
  const all = await reader.scan(OPEN_KEYS).take(MAX_COUNTS.openKeys);
  return all.filter(([, { synced }]) => synced !== undefined);
}

async function syncedFilesIn(reader: Reader, { volume, bucket }: BucketName): Promise<number[]> {
  const named = countersOf(reader).openKeys > 0 ? findBucket(reader, volume, bucket) : undefined;
  const end = named && endOfLinks(reader, named);
  if (end?.kind !== 'bucket') return [];
  return (await syncedFiles(reader))
    .filter(([, { file }]) => file?.bucketId === end.real.id)
    .map(([id]) => numberOfKey(id));
}

/** A directory does not know its parent, so a file below a renamed one has to be searched for. */
async function pathOf(reader: Reader, openId: number): Promise<string> {
  const { file, synced } = (await reader.load(OPEN_KEYS, numberKey(openId))) ?? {};
  const bucket = file && findBucket(reader, file.volume, file.bucket);
  if (file === undefined || bucket === undefined || !(await syncedRowOf(reader, openId))) return '';
  if ((await findSlot(reader, bucket, file.key))?.rowKey === synced?.rowKey) return file.key;
  const source = keySource(reader, bucket, '', '');
  for (let entry = await source.next(); entry !== undefined; entry = await source.next()) {
    if (entry.row.id === synced?.id) return textOfKey(entry.name);
  }
  return '';
}
