import * as v from 'valibot';
import { ConsoleError } from '../errors.js';
import type { Backend } from '../server/app.js';
import { type Call, confirm, name } from '../server/call.js';
import type { StoreSession } from './session.js';

const cursor = v.optional(v.pipe(v.string(), v.maxLength(16_384)));
/** The store checks the ranges, and says what they are. */
const positive = v.pipe(v.number(), v.safeInteger(), v.minValue(1));
const schedule = v.nullable(v.strictObject({ everyMinutes: positive, keep: positive }));
// It has no default: a request that has lost its prefix must not restore the whole bucket.
const prefix = v.pipe(v.string(), v.maxLength(4096));

const REQUEST = v.variant('action', [
  v.strictObject({ action: v.literal('create'), bucket: name, name: v.optional(name) }),
  v.strictObject({ action: v.literal('delete'), bucket: name, name, confirm }),
  v.strictObject({ action: v.literal('restore'), bucket: name, name, prefix, confirm }),
  v.strictObject({ action: v.literal('schedule'), bucket: name, schedule }),
]);

async function open(call: Call, session: StoreSession) {
  const { snapshots } = await session.account(call.connection);
  if (snapshots !== undefined) return { snapshots };
  throw new ConsoleError('NotFound', 'This store has no snapshots. Upgrade it.');
}

export const SNAPSHOT_ROUTES: Backend<StoreSession>['routes'] = {
  'GET /api/store/snapshots': async (call, session) => {
    const query = call.query({ bucket: name, cursor });
    return await (await open(call, session)).snapshots.list(query.bucket, query.cursor);
  },
  'GET /api/store/changes': async (call, session) => {
    const query = call.query({ bucket: name, name, cursor });
    const { snapshots } = await open(call, session);
    return await snapshots.diff(query.bucket, query.name, query.cursor);
  },
  'POST /api/store/snapshots': async (call, session) => {
    const request = await call.json(REQUEST);
    const { snapshots } = await open(call, session);
    return { message: await snapshots.act(request.bucket, request) };
  },
};
