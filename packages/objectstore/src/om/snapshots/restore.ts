/**
 * Puts keys back as a snapshot saw them (spec: O-74). Each step is one log entry and stores its
 * position, so the next leader continues. A key comes back as a copy does: a new version that
 * shares the old blocks.
 *
 * A restore destroys nothing that cannot be had again. What it replaces or deletes is in the
 * snapshot that it took first, whose id is also the restore's. It leaves alone a key that differs
 * from that snapshot, and a file that is open, whose synced bytes may reach beyond its row. In a
 * bucket with versions it only adds versions (spec: O-74a). It undoes no withdrawal of a right
 * (spec: O-74b).
 *
 * A flat bucket is restored from its saved rows alone. A bucket of directories is compared by path,
 * depth first, since a rename changes the paths of rows that were never saved.
 */
import { numberKey, textKey, textOfKey } from '../../db/keys.js';
import { levelOf } from '../../db/levels.js';
import type { Reader, Transaction } from '../../db/types.js';
import type { PolicyTags } from '../../model/access/rights.js';
import { StoreError } from '../../model/errors.js';
import type { RestoreInfo, SnapshotInfo } from '../../model/snapshots.js';
import { compact } from '../methods/attributes.js';
import { retainContent } from '../state/content.js';
import { nextId } from '../state/counters.js';
import { attach, destroy, findSlot, hasChildren, type Slot } from '../state/entries.js';
import { noteChange } from '../state/events.js';
import { etagOf } from '../state/key-rows.js';
import { quoted } from '../state/limits.js';
import { lockOfNewVersion } from '../state/locks.js';
import { identityOf } from '../state/noted-rights.js';
import { setKeyRow } from '../state/saved-rows.js';
import { EPOCHS, RESTORED, RESTORES, type RestoreRow } from '../state/snapshot-tables.js';
import { openIdOf } from '../state/synced-rows.js';
import { type Bucket, ID_LENGTH, KEYS, type KeyRow } from '../state/tables.js';
import { addVersion } from '../state/versions.js';
import { addSnapshotCount, takeSnapshot } from './catalog.js';
import { isChanged, isSameKey } from './difference.js';
import { laterRightsOf, restoredAttributes } from './later-rights.js';
import { EverUsedRows, SnapshotReader } from './view.js';

/** Entering or leaving a directory costs about as much as this many rows. */
const DIRECTORY_ROWS = 20;

export async function startRestore(
  tx: Transaction,
  bucket: Bucket,
  { snapshot, prefix, timeMs }: { snapshot: SnapshotInfo; prefix: string; timeMs: number },
): Promise<RestoreInfo> {
  if ((await tx.load(RESTORES, numberKey(bucket.id))) !== undefined) {
    const message = `the bucket ${bucket.name} is being restored: wait until that ends`;
    throw new StoreError('RestoreInProgress', message);
  }
  await checkNotBlocked(tx, bucket, snapshot, prefix);
  const undo = await takeSnapshot(tx, bucket, { origin: 'restore', timeMs });
  const info = {
    id: undo.id,
    snapshot: snapshot.name,
    prefix,
    undoSnapshot: undo.name,
    startedMs: timeMs,
    restored: 0,
    deleted: 0,
    skipped: 0,
  };
  const name = { volume: bucket.volume, bucket: bucket.name };
  const position = { snapshotId: snapshot.id, path: '', from: '' };
  tx.put(RESTORES, numberKey(bucket.id), { ...name, info, ...position });
  addSnapshotCount(tx, 'restores', 1);
  return info;
}

/** A file above the prefix is not the restore's to replace, and no key can come back below it. */
async function checkNotBlocked(
  tx: Reader,
  bucket: Bucket,
  snapshot: SnapshotInfo,
  prefix: string,
): Promise<void> {
  if (bucket.layout === 'flat') return;
  const past = new SnapshotReader(tx, bucket.id, snapshot.id);
  for (let end = prefix.indexOf('/'); end > 0; end = prefix.indexOf('/', end + 1)) {
    const key = prefix.slice(0, end);
    const row = (await findSlot(tx, bucket, key))?.row;
    if (row === undefined || (await findSlot(past, bucket, key))?.row?.kind !== 'directory') return;
    if (row.kind === 'directory') continue;
    const what = `${quoted(key)} is a file now, and was a directory in ${snapshot.name}`;
    throw new StoreError('NotADirectory', `${what}: rename or delete it, and restore again`);
  }
}

export class RestoreStep {
  readonly #tx: Transaction;
  readonly #bucket: Bucket;
  readonly #past: Reader;
  /** The bucket when the restore began. */
  readonly #undo: Reader;
  readonly #job: RestoreRow;
  readonly #timeMs: number;
  readonly #policyTags: PolicyTags | undefined;
  readonly #counts: { restored: number; deleted: number; skipped: number };
  #path: string;
  #from: string;

  constructor(
    tx: Transaction,
    bucket: Bucket,
    job: RestoreRow,
    timeMs: number,
    policyTags?: PolicyTags,
  ) {
    this.#tx = tx;
    // With suspended versioning, a write would destroy the null version.
    this.#bucket = bucket.versioning ? { ...bucket, versioning: 'enabled' } : bucket;
    this.#past = new SnapshotReader(tx, bucket.id, job.snapshotId);
    this.#undo = new SnapshotReader(tx, bucket.id, job.info.id);
    this.#job = job;
    this.#timeMs = timeMs;
    this.#policyTags = policyTags;
    const { restored, deleted, skipped } = job.info;
    this.#counts = { restored, deleted, skipped };
    this.#path = job.path;
    this.#from = job.from;
  }

  /** Examines about `budget` rows, and stores the progress. */
  async run(budget: number): Promise<void> {
    const isDone = await (this.#bucket.layout === 'flat' ? this.#flat(budget) : this.#tree(budget));
    const tx = this.#tx;
    const id = numberKey(this.#bucket.id);
    const info = { ...this.#job.info, ...this.#counts };
    if (!isDone)
      return tx.put(RESTORES, id, { ...this.#job, info, path: this.#path, from: this.#from });
    tx.delete(RESTORES, id);
    tx.put(RESTORED, id, { ...info, finishedMs: this.#timeMs });
    addSnapshotCount(tx, 'restores', -1);
  }

  async #flat(budget: number): Promise<boolean> {
    const id = numberKey(this.#bucket.id);
    const range = { prefix: id + textKey(this.#job.info.prefix), from: id + this.#from };
    const entries = await this.#tx.scan(EPOCHS, range).take(budget);
    for (const [rowKey] of entries) {
      const name = rowKey.slice(ID_LENGTH);
      await this.#restoreKey(textOfKey(name), await this.#past.load(KEYS, rowKey));
      this.#from = `${name}\0`;
    }
    return entries.length < budget;
  }

  async #tree(budget: number): Promise<boolean> {
    for (let left = budget; left > 0; left -= DIRECTORY_ROWS) {
      const { names, hasMore } = await this.#nextNames(left);
      let isEntered = false;
      for (const name of names) {
        left--;
        this.#from = `${name}\0`;
        isEntered = !name.endsWith('/') && (await this.#visit(this.#path + textOfKey(name)));
        if (isEntered) break;
      }
      if (isEntered || hasMore) continue;
      if (this.#path === '') return true;
      await this.#leave();
    }
    return false;
  }

  /** The next names in the current directory, of the present and of the snapshot. */
  async #nextNames(most: number): Promise<{ names: string[]; hasMore: boolean }> {
    const rest = textKey(this.#job.info.prefix.slice(this.#path.length));
    if (rest.includes('/')) {
      const only = rest.slice(0, rest.indexOf('/'));
      return { names: only >= this.#from ? [only] : [], hasMore: false };
    }
    // The batch is small, since the names after a directory are read again.
    const limit = Math.min(most, 2 * DIRECTORY_ROWS);
    const found = new Set<string>();
    for (const id of new Set([
      await this.#directoryIn(this.#tx),
      await this.#directoryIn(this.#past),
    ])) {
      if (id === undefined) continue;
      const rows = new EverUsedRows(this.#tx, { prefix: id + rest, from: id + this.#from });
      for (let count = 0; count <= limit; count++) {
        const row = await rows.next();
        if (row === undefined) break;
        found.add(row.key.slice(ID_LENGTH));
      }
    }
    return { names: [...found].sort().slice(0, limit), hasMore: found.size > limit };
  }

  async #directoryIn(reader: Reader): Promise<string | undefined> {
    const bucket = this.#bucket;
    const id =
      this.#path === '' ? bucket.id : (await findSlot(reader, bucket, this.#path))?.row?.id;
    return id === undefined ? undefined : numberKey(id);
  }

  /** Returns whether it has entered a directory. */
  async #visit(key: string): Promise<boolean> {
    const wanted = (await findSlot(this.#past, this.#bucket, key))?.row;
    if (wanted?.kind === 'directory') {
      if (!(await this.#restoreDirectory(key, wanted))) return false;
    } else if ((await findSlot(this.#tx, this.#bucket, key))?.row?.kind !== 'directory') {
      if (this.#covers(key)) await this.#restoreKey(key, wanted);
      return false;
    }
    this.#path = `${key}/`;
    this.#from = '';
    return true;
  }

  /** Goes up. A directory that the snapshot lacks was emptied by now, and is removed. */
  async #leave(): Promise<void> {
    const key = this.#path.slice(0, -1);
    this.#path = key.slice(0, key.lastIndexOf('/') + 1);
    this.#from = `${textKey(key.slice(this.#path.length))}\0`;
    const wanted = (await findSlot(this.#past, this.#bucket, key))?.row;
    if (wanted?.kind === 'directory' || !this.#covers(`${key}/`)) return;
    const slot = await findSlot(this.#tx, this.#bucket, key);
    const row = slot?.row;
    if (slot && row?.kind === 'directory' && !this.#isNewer(row)) {
      if (!(await hasChildren(this.#tx, row.id))) await this.#remove(slot, row);
    }
    if (wanted !== undefined && this.#covers(key)) await this.#restoreKey(key, wanted);
  }

  /** Returns whether the directory exists now. */
  async #restoreDirectory(key: string, wanted: KeyRow): Promise<boolean> {
    const slot = await findSlot(this.#tx, this.#bucket, key);
    const row = slot?.row;
    if (slot !== undefined && row?.kind === 'directory') {
      const hasOtherAcl = JSON.stringify(row.acl) !== JSON.stringify(wanted.acl);
      if (hasOtherAcl && this.#covers(`${key}/`) && !this.#isNewer(row)) {
        const { acl: _, ...rest } = row;
        await setKeyRow(this.#tx, slot, { ...rest, ...(wanted.acl && { acl: wanted.acl }) });
      }
      return true;
    }
    if (
      slot === undefined ||
      (row !== undefined && !(this.#covers(key) && (await this.#canUndo(slot, row))))
    ) {
      this.#counts.skipped++;
      return false;
    }
    if (row !== undefined) await this.#remove(slot, row);
    // A checkpoint of the trash must age anew.
    const { stampedMs: _, ...directory } = wanted;
    await attach(this.#tx, slot, { ...directory, id: nextId(this.#tx) });
    return true;
  }

  async #withPresentRights(key: string, saved: KeyRow): Promise<KeyRow> {
    const old = await findSlot(this.#past, this.#bucket, key);
    if (old === undefined || levelOf(this.#tx) < 3) return saved;
    const later = await laterRightsOf(this.#tx, this.#bucket, this.#job.snapshotId, old, saved);
    const attributes = restoredAttributes(saved, later, this.#bucket, this.#policyTags);
    return { ...saved, attrs: compact(attributes) };
  }

  async #restoreKey(key: string, saved: KeyRow | undefined): Promise<void> {
    const slot = await findSlot(this.#tx, this.#bucket, key);
    const row = slot?.row;
    if (row === undefined || saved === undefined ? row === saved : isSameKey(row, saved)) return;
    const wanted = saved && (await this.#withPresentRights(key, saved));
    if (row !== undefined && wanted !== undefined && isSameKey(row, wanted)) return;
    if (
      slot === undefined ||
      (row && (row.kind === 'directory' || !(await this.#canUndo(slot, row))))
    ) {
      this.#counts.skipped++;
    } else if (wanted !== undefined) {
      await this.#write(slot, wanted);
    } else if (row !== undefined) {
      await this.#remove(slot, row);
    }
  }

  async #write(slot: Slot, wanted: KeyRow): Promise<void> {
    const tx = this.#tx;
    const timeMs = this.#timeMs;
    const bucket = this.#bucket;
    const { owner, size, data, sum, attrs, cipher, acl } = wanted;
    await retainContent(tx, data);
    const lock = lockOfNewVersion(bucket, undefined, timeMs);
    const version = { owner, size, etag: etagOf(wanted), data, sum, attrs, cipher, lock };
    const identity = levelOf(tx) >= 3 && identityOf(wanted);
    const row = await addVersion(
      tx,
      slot,
      { ...version, ...(acl && { acl }), ...identity },
      timeMs,
    );
    noteChange(tx, bucket, { name: 'ObjectCreated:Copy', key: slot.key, row, by: {}, timeMs });
    this.#counts.restored++;
  }

  async #remove(slot: Slot, row: KeyRow): Promise<void> {
    const tx = this.#tx;
    const timeMs = this.#timeMs;
    const bucket = this.#bucket;
    const change = { key: slot.key, by: {}, timeMs };
    if (bucket.versioning === undefined) {
      await destroy(tx, slot, row, timeMs);
      noteChange(tx, bucket, { ...change, name: 'ObjectRemoved:Delete', row });
    } else {
      const marker = await addVersion(
        tx,
        slot,
        { owner: bucket.owner, size: 0, kind: 'marker' },
        timeMs,
      );
      noteChange(tx, bucket, { ...change, name: 'ObjectRemoved:DeleteMarkerCreated', row: marker });
    }
    if (row.kind !== 'directory') this.#counts.deleted++;
  }

  #covers(key: string): boolean {
    return key.startsWith(this.#job.info.prefix);
  }

  /** Whether the snapshot that the restore took first has all of this key. */
  async #canUndo({ rowKey }: Slot, row: KeyRow): Promise<boolean> {
    const saved = await this.#undo.load(KEYS, rowKey);
    return (
      saved?.id === row.id &&
      !isChanged(saved, row) &&
      (await openIdOf(this.#tx, row)) === undefined
    );
  }

  #isNewer(directory: KeyRow): boolean {
    return directory.id > this.#job.info.id;
  }
}
