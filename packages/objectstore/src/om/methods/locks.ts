import * as v from 'valibot';
import { requireBucket } from '../state/buckets.js';
import { withVersion } from '../state/key-writes.js';
import {
  type ClockNote,
  lockedError,
  protectionOf,
  requireObjectLock,
  safeTimeOf,
} from '../state/locks.js';
import { updateVersion } from '../state/versions.js';
import { fields, type PreparedCommand } from './method-types.js';
import { flag, retention, versionRef } from './schemas.js';

export function lockCommand(noteClock: () => ClockNote): PreparedCommand<'setLock', ClockNote> {
  return {
    since: 2,
    parse: fields({
      ...versionRef,
      retention: v.nullish(retention),
      hasLegalHold: flag,
      bypassesGovernance: flag,
    }),
    prepare: noteClock,
    async apply(tx, args, { timeMs, prepared }) {
      const bucket = requireBucket(tx, args);
      requireObjectLock(bucket);
      return await withVersion(tx, bucket, args, async (slot, row) => {
        const before = row.lock?.retention;
        const { retention: after = before, hasLegalHold = row.lock?.hasLegalHold } = args;
        if (before && !(after?.mode === before.mode && after.untilMs >= before.untilMs)) {
          const nowMs = safeTimeOf(tx, timeMs, prepared);
          const why = protectionOf({ lock: { retention: before } }, nowMs, args.bypassesGovernance);
          if (why !== undefined) throw lockedError(why);
        }
        const hold = hasLegalHold !== undefined && { hasLegalHold };
        await updateVersion(tx, slot, {
          ...row,
          lock: { ...(after && { retention: after }), ...hold },
        });
        return {};
      });
    },
  };
}
