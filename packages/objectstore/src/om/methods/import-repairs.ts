/**
 * Repairs a finished import (spec: O-100j). These commands reach buckets that clients use. So each
 * names the state that its caller has compared, and neither removes an object or changes the bytes
 * under a lock.
 */
import * as v from 'valibot';
import type { Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { NULL_VERSION } from '../../model/namespace.js';
import { count } from '../../rpc/control/parse.js';
import { type ImportRef, isBucketOf, MAX_RESTORE_HISTORY } from '../../rpc/om/imports.js';
import { requireBucket } from '../state/buckets.js';
import { checkDefaultEncryption, concealCipher } from '../state/ciphers.js';
import { releaseContent } from '../state/content.js';
import { makeSlot, type Slot } from '../state/entries.js';
import { gapKey, recordKey } from '../state/imports.js';
import type { Keyring } from '../state/keyring.js';
import { requireObjectLock } from '../state/locks.js';
import { IMPORT_GAPS, IMPORT_RECORDS, type KeyRow } from '../state/tables.js';
import {
  addVersion,
  findVersion,
  historyOf,
  insertVersion,
  removeVersion,
  updateVersion,
  versionIdOf,
} from '../state/versions.js';
import {
  discardContent,
  importedBytes,
  importedId,
  importedVersion,
  importRef,
  REPAIR_LEVEL,
  source,
  takeContent,
  takeVersion,
} from './imported-versions.js';
import { fields, type PreparedCommand, type SomeCommands } from './method-types.js';
import { flag, instant, listOf, name } from './schemas.js';

const CHANGED = 'its key has changed meanwhile';

function check(holds: unknown, problem: string): asserts holds {
  if (!holds) throw new StoreError('PreconditionFailed', problem);
}

async function importedSlot(
  tx: Transaction,
  args: ImportRef & { source: string; key: string },
  timeMs: number,
): Promise<Slot> {
  const bucket = requireBucket(tx, args);
  const record = await tx.load(IMPORT_RECORDS, recordKey(args.source, bucket.name));
  const isImported = record?.fingerprint !== undefined && isBucketOf(record, bucket);
  check(isImported && bucket.layout === 'flat', `the bucket ${bucket.name} is not of that import`);
  return await makeSlot(tx, bucket, args.key, { owner: bucket.owner, timeMs });
}

const replaceImportedBytes: PreparedCommand<'replaceImportedBytes', undefined> = {
  since: REPAIR_LEVEL,
  parse: fields({
    ...importRef,
    ...importedBytes,
    source,
    key: name,
    versionId: name,
    ifObjectId: count,
  }),
  async apply(tx, args, { timeMs, level }) {
    const slot = await importedSlot(tx, args, timeMs);
    const row = await findVersion(tx, slot, args.versionId);
    check(row?.id === args.ifObjectId && row.kind === undefined, CHANGED);
    check(!row.lock?.retention && !row.lock?.hasLegalHold, 'it has a retention or a legal hold');
    const { size, data, cipher, kind } = await takeContent(tx, slot, args, { timeMs, level });
    check(size === row.size && kind === undefined, 'it has another size');
    check(cipher !== undefined || row.cipher === undefined, 'it must stay encrypted');
    await updateVersion(tx, slot, { ...row, data, cipher });
    await releaseContent(tx, row.data, timeMs);
    return {};
  },
  onRefusal: discardContent,
};

/** The version id of any other row is its `id`, which a restore below it would change. */
const isMovable = (row: KeyRow): boolean =>
  !row.hasVersionId || row.importedId !== undefined || row.kind === 'marker';

const restoreImportedVersion: PreparedCommand<'restoreImportedVersion', undefined> = {
  since: REPAIR_LEVEL,
  parse: fields({
    ...importedVersion,
    source,
    versionId: importedId,
    history: listOf(v.object({ versionId: name, modifiedMs: instant }), MAX_RESTORE_HISTORY),
    newer: count,
    replacesMarker: flag,
  }),
  async apply(tx, args, { timeMs, level }) {
    const { key, versionId, modifiedMs, history, content } = args;
    const slot = await importedSlot(tx, args, timeMs);
    const { bucket } = slot;
    const gap = gapKey(bucket.id, key, versionId);
    check((await tx.load(IMPORT_GAPS, gap)) !== 'closed', CHANGED);
    const rows = [slot.row ?? [], await historyOf(tx, slot, history.length + 1)].flat();
    const found = rows.map((row) => `${versionIdOf(row)} ${row.ms}`).join();
    check(found === history.map((one) => `${one.versionId} ${one.modifiedMs}`).join(), CHANGED);
    check(
      rows.every((row) => isMovable(row) && versionIdOf(row) !== versionId),
      CHANGED,
    );
    const isNull = versionId === NULL_VERSION;
    const isMarker = content.kind === 'marker';
    check(bucket.hasImportedIds || (isNull && !isMarker), 'its bucket came without versions');
    if (args.lock !== undefined) requireObjectLock(bucket);
    const version = await takeVersion(tx, slot, args, { timeMs, level });
    checkDefaultEncryption(bucket, isMarker || version.cipher !== undefined);
    tx.put(IMPORT_GAPS, gap, 'closed');
    const newer = rows.slice(0, args.newer);
    if (newer.length > 0) {
      // Snapshots know a current version by its `id`.
      check(!bucket.lastSnapshotId || slot.row === undefined, 'its bucket has snapshots');
      await insertVersion(tx, slot, { ...version, ms: modifiedMs }, newer);
      return {};
    }
    const versioning = isNull ? 'suspended' : 'enabled';
    const target: Slot = bucket.versioning ? { ...slot, bucket: { ...bucket, versioning } } : slot;
    await addVersion(tx, target, version, modifiedMs);
    if (args.replacesMarker) {
      check(rows[0]?.kind === 'marker', CHANGED);
      await removeVersion(tx, await importedSlot(tx, args, timeMs), rows[0], timeMs);
    }
    return {};
  },
  onRefusal: discardContent,
};

export function importRepairCommands(
  keyring: Keyring,
): SomeCommands<'replaceImportedBytes' | 'restoreImportedVersion'> {
  const conceal = concealCipher(keyring);
  return {
    replaceImportedBytes: { ...replaceImportedBytes, conceal },
    restoreImportedVersion: { ...restoreImportedVersion, conceal },
  };
}
