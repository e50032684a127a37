import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryFolder } from '../../drive/late-mount.test-support.js';
import { reservePorts } from '../../node/ports.js';
import { NodeProcess } from '../../testing/node-process.js';

test('a new secret is not printed into the stream of audit records', async (t) => {
  using folder = temporaryFolder();
  const { port, release } = await reservePorts();
  t.after(release);
  const node = new NodeProcess({ directory: folder.path, port, args: ['--audit-log', '-'] });
  const { accessKeyId, secretKey } = await node.start();
  await node.stop();
  assert.deepEqual([typeof accessKeyId, secretKey], ['string', undefined]);
});
