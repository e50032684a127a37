import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, it } from 'node:test';
import { eventually } from '../../s3/test/store.test-support.js';
import { machineThreads } from './machine-threads.js';
import type { ThreadPlatform } from './platform.js';
import { hasThreads, startThreadedNode, type ThreadedOptions } from './threads.test-support.js';

const DENY_READS = JSON.stringify({
  Version: '2012-10-17',
  Statement: [
    { Effect: 'Deny', Principal: '*', Action: 's3:GetObject', Resource: 'arn:aws:s3:::bucket/*' },
  ],
});

async function readRepeatedly(options: Omit<ThreadedOptions, 'settings'>): Promise<void> {
  const calls: string[] = [];
  const start: ThreadPlatform['start'] = ({ onMessage, onExit }) =>
    machineThreads()!.start({
      onExit,
      onMessage(batch) {
        calls.push(...(batch.text.match(/(?<=")(lookUp|catchUp|place)(?=")/g) ?? []));
        onMessage(batch);
      },
    });
  const settings = { minThreads: 1 };
  await using store = await startThreadedNode({ ...options, settings, platform: { start } });
  const { client } = store;
  const callsOfGet = async (path: string, body: Buffer): Promise<string> => {
    calls.length = 0;
    assert.ok((await client.get(path)).bytes.equals(body));
    return calls.join();
  };
  // A busy machine may make a disk look slow, whose places are then asked for each time.
  await eventually('a first GET with one call, and a second with only a barrier', async () => {
    const body = randomBytes(200_000);
    await client.put('/bucket/key', body);
    const first = await callsOfGet('/bucket/key', body);
    await client.put('/bucket/other', 'changes the usage of the bucket');
    return first === 'lookUp' && (await callsOfGet('/bucket/key', body)) === 'catchUp';
  });
  const body = randomBytes(200_000);
  await client.put('/bucket/key', body);
  await callsOfGet('/bucket/key', body);
  await client.expect(204, 'PUT /bucket?policy', { body: DENY_READS });
  await client.expect('403 AccessDenied', 'GET /bucket/key');
  await client.expect(204, 'DELETE /bucket?policy');
  await callsOfGet('/bucket/key', body);
  await client.expect(204, 'DELETE /bucket/key');
  await client.expect('404 NoSuchKey', 'GET /bucket/key');
}

describe('a gateway thread keeps lookups and places (O-115, O-116)', { skip: !hasThreads }, () => {
  it('of replicas, and sees each change at once', () => readRepeatedly({}));

  it('of pieces', () => readRepeatedly({ diskCount: 3, redundancy: 'rs-2-1' }));
});
