import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { StoreError } from '../../model/errors.js';
import type { OmApi } from '../api/om-api.js';
import { LeaderClient } from './leader-client.js';

test('a last attempt that is too short for a reply does not hide the cause', async () => {
  let nowMs = 0;
  const send = async (_address: string, { method }: { method: string }, timeoutMs: number) => {
    if (method === 'ping') return {};
    nowMs += Math.min(timeoutMs, 5000);
    if (timeoutMs >= 5000) throw new StoreError('Unavailable', 'writes need 2 running datanodes');
    throw new StoreError('Unavailable', 'no reply', { details: { isUnreachable: true } });
  };
  const client = new LeaderClient<OmApi>({
    service: 'om',
    clusterId: 'cluster',
    members: ['127.0.0.1:1'],
    timeoutMs: 12_000,
    connections: { send, localAddress: undefined },
    runtime: { ...nodeRuntime(), clock: { nowMs: () => nowMs, wallTimeMs: () => nowMs } },
  });
  await assert.rejects(client.call('leaseBlocks', { count: 1 }), /writes need 2 running datanodes/);
});
