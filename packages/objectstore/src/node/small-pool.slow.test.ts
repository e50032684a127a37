import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import type { Logger } from 'kontiki';
import { FileThreads } from '../common/file-threads.js';
import { machinePlatform } from './platform.js';
import { reservePorts } from './ports.js';
import { startNodeOn } from './store-node.js';

test('a node works with one operation at a time on each drive, and warns (O-80c)', async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'kontiki-pool-'));
  const { port, release } = await reservePorts();
  t.after(() => Promise.all([release(), rm(root, { recursive: true })]));
  const disks = [...'abc'].map((name) => join(root, name));
  const options = { directory: join(root, 'node'), disks, port, s3: { port: 0 } };
  const bodies = [100, 100_000, 3_000_000, 3_000_001].map((size) => randomBytes(size));
  for (const bucket of ['first', 'second']) {
    const lines: string[] = [];
    const logger: Logger = { isEnabled: () => true, log: (_, line) => void lines.push(line) };
    const platform = machinePlatform();
    Object.assign(platform.fileSystem, { fileThreads: new FileThreads(2) });
    await using node = await startNodeOn(platform, { ...options, redundancy: 'rs-2-1', logger });
    await node.client.createBucket(bucket);
    await Promise.all(bodies.map((body, at) => node.client.put(bucket, `${at}`, body)));
    for (const [at, body] of bodies.entries()) {
      assert.ok(body.equals(await buffer(await node.client.get('first', `${at}`))));
    }
    assert.equal(lines.filter((line) => line.includes('has 2 file threads')).length, 1);
  }
});
