import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConsoleError } from '../errors.js';
import { StoreSession } from './session.js';
import type { StoreAccount } from './source.js';

test('an outage leaves only the last known account, and does not undo a revocation', async () => {
  const account = { user: 'a' } as StoreAccount;
  const connection = { address: '127.0.0.1', isSecure: false };
  const outage = () => Promise.reject(new ConsoleError('Unavailable', 'no majority'));
  let reply: () => Promise<StoreAccount | undefined> = outage;
  const session = new StoreSession(() => reply(), account);
  assert.equal(await session.lastKnownAccount(connection), account);
  await assert.rejects(session.account(connection), { reason: 'Unavailable' });
  reply = () => Promise.resolve(undefined);
  await assert.rejects(session.lastKnownAccount(connection), { reason: 'LoginRequired' });
  reply = outage;
  await assert.rejects(session.lastKnownAccount(connection), { reason: 'LoginRequired' });
});
