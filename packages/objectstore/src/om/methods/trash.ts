/**
 * Empties the trash of Ozone's clients (spec: O-59 to O-59b). They move what they delete into
 * `.Trash/USER/Current`. That directory is renamed to a checkpoint, which is deleted later.
 *
 * A checkpoint's name is a time, but a client that makes one writes it by its own clock and time
 * zone. So the name decides nothing: a checkpoint ages from the moment that the OM has stamped it.
 *
 * Only buckets of directories have a trash. They have no versions, and so no object lock.
 */

import type { Command } from '../../db/definition.js';
import type { Reader, Transaction } from '../../db/types.js';
import type { BucketRef } from '../../rpc/api/om-api.js';
import { requireBucket } from '../state/buckets.js';
import { findSlot, type Slot } from '../state/entries.js';
import type { ClockNote } from '../state/locks.js';
import { setKeyRow } from '../state/saved-rows.js';
import { type Bucket, FROZEN, type KeyRow } from '../state/tables.js';
import { deleteKey } from './deletion.js';
import { moveEntry } from './directories.js';

export const TRASH = '.Trash';
const CURRENT = 'Current';
const CHECKPOINT = /^\d{12}(-\d+)?$/;
const MAX_NAME_ATTEMPTS = 1000;

export interface TrashTimes {
  /** How long a checkpoint is kept. */
  readonly intervalMs: number;
  /** How old `Current` gets. */
  readonly checkpointMs: number;
}

export type TrashArgs = BucketRef &
  TrashTimes & { readonly user: string; readonly names: readonly string[] };

/** What is due for an entry of `.Trash/USER`. */
export function trashStepOf(
  name: string,
  row: KeyRow,
  { intervalMs, checkpointMs }: TrashTimes,
  nowMs: number,
): 'checkpoint' | 'stamp' | 'delete' | 'keep' {
  if (row.kind !== 'directory') return 'keep';
  // A clock that was ahead may have dated it, and an early checkpoint loses nothing.
  if (name === CURRENT) return Math.abs(nowMs - row.ms) >= checkpointMs ? 'checkpoint' : 'keep';
  if (!CHECKPOINT.test(name)) return 'keep';
  if (row.stampedMs === undefined) return 'stamp';
  return nowMs - row.stampedMs >= intervalMs ? 'delete' : 'keep';
}

export function isTrashHeld(reader: Pick<Reader, 'get'>, time: { isInDoubt: boolean }): boolean {
  return time.isInDoubt || reader.get(FROZEN, '') === true;
}

/** It decides again, so that a change since the sweep's read is respected. */
export const trashCommand: Command<TrashArgs, { deleted: number }, ClockNote> = {
  since: 2,
  parse: (args) => args as TrashArgs,
  async apply(tx, args, { timeMs, level, prepared }) {
    const bucket = requireBucket(tx, args);
    let deleted = 0;
    if (isTrashHeld(tx, { isInDoubt: prepared?.isTimeInDoubt === true })) return { deleted };
    const home = `${TRASH}/${args.user}`;
    for (const name of args.names) {
      const slot = await findSlot(tx, bucket, `${home}/${name}`);
      if (slot?.row === undefined) continue;
      const stamped = { ...slot.row, stampedMs: timeMs };
      const step = trashStepOf(name, slot.row, args, timeMs);
      if (step === 'stamp') await setKeyRow(tx, slot, stamped);
      const free = step === 'checkpoint' && (await freeCheckpoint(tx, bucket, home, timeMs));
      if (free) await moveEntry(tx, { from: slot, to: free, row: stamped, by: {}, timeMs, level });
      if (step === 'delete' && (await remove(tx, slot, timeMs))) deleted++;
    }
    return { deleted };
  },
};

async function remove(tx: Transaction, { bucket, key }: Slot, timeMs: number): Promise<boolean> {
  const deleter = { by: {}, owner: bucket.owner, timeMs, safeTimeMs: timeMs };
  const family = 'LifecycleExpiration';
  const { error } = await deleteKey(tx, bucket, { key, recursive: true }, { ...deleter, family });
  return error === undefined;
}

/** Its name is the time in UTC, as `yyMMddHHmmss`. If none is free, a later sweep tries. */
async function freeCheckpoint(reader: Reader, bucket: Bucket, home: string, timeMs: number) {
  const time = new Date(timeMs).toISOString().replace(/\D/g, '').slice(-15, -3);
  for (let attempt = 0; attempt < MAX_NAME_ATTEMPTS; attempt++) {
    const slot = await findSlot(
      reader,
      bucket,
      `${home}/${time}${attempt === 0 ? '' : `-${attempt}`}`,
    );
    if (slot?.row === undefined) return slot;
  }
  return undefined;
}
