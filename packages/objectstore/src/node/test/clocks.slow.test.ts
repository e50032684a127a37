import assert from 'node:assert/strict';
import { test } from 'node:test';
import { S3 } from '@aws-sdk/client-s3';
import { eventually } from 'kontiki/testing';
import type { ObjectStore } from '../../client/object-store.js';
import { DAY_MS } from '../../model/lifecycle.js';
import type { StoreNode } from '../store-node.js';
import { inProcessCluster, QUICK, WAIT_MS } from './cluster.test-support.js';
import { fill, untilFinding } from './mistakes.test-support.js';

const om = { settings: { ...QUICK.om.settings, lifecycleIntervalMs: 50 } };

/** Keys expire after a week. */
async function addRules({ s3Endpoint, accessKey }: StoreNode): Promise<void> {
  const Rules = [{ Status: 'Enabled', Filter: { Prefix: '' }, Expiration: { Days: 7 } }];
  const credentials = { accessKeyId: accessKey!.id, secretAccessKey: accessKey!.secret };
  const s3 = new S3({
    endpoint: s3Endpoint,
    credentials,
    region: 'us-east-1',
    forcePathStyle: true,
  });
  await s3
    .putBucketLifecycleConfiguration({ Bucket: 'data', LifecycleConfiguration: { Rules } })
    .finally(() => s3.destroy());
}

function untilGone(client: ObjectStore, key: string) {
  const isGone = async () => {
    for await (const one of client.list('data')) if (one.key === key) return false;
    return true;
  };
  return eventually(`${key} expires`, isGone, WAIT_MS);
}

test('a single node whose clock has jumped expires keys only once that is accepted', async () => {
  await using cluster = await inProcessCluster(1, { om });
  const node = await cluster.start(0);
  const { client } = node;
  const check = await fill(client, 'key');
  await addRules(node);
  cluster.clockOffsetsMs[0] = 30 * DAY_MS;
  assert.match((await untilFinding(client, /clock/)).next, /accept-clock/);
  await cluster.stop(0);
  const restarted = (await cluster.start(0)).client;
  await untilFinding(restarted, /clock/);
  await check(restarted);
  await restarted.admin.acceptClock();
  await untilGone(restarted, 'key0');
});
