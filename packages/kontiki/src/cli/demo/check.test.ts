import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimeoutIOException } from '../../protocol/exceptions.js';
import { untilAgreed } from './check.js';

function agreeAfter(failure: Error): Promise<number> {
  let calls = 0;
  const info = async () => {
    if (calls++ === 0) throw failure;
    return { logInfo: { applied: { index: 7 } } };
  };
  const client = { groupManagement: () => ({ info }) };
  return untilAgreed(client as never, { servers: [{ id: 'n0' }, { id: 'n1' }] } as never);
}

test('the demo asks a server again whose reply is late, and ends for any other error', async () => {
  assert.equal(await agreeAfter(new TimeoutIOException('the deadline is exceeded')), 7);
  await assert.rejects(agreeAfter(new Error('no such group')), /no such group/);
});
