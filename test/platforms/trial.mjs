/** A short trial of the library and of the store, which needs nothing but their two packages. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, defineStateMachine, startNode } from 'kontiki';
import { StoreStateMachine } from 'kontiki/recipes';
import { findFreePorts } from 'kontiki/testing';
import { startObjectStore } from 'kontiki-objectstore';

const folder = mkdtempSync(join(tmpdir(), 'kontiki trial ü '));

async function restartGroup() {
  const list = defineStateMachine({
    initial: () => ({ words: [] }),
    commands: { append: ({ words }, word) => words.push(word) },
    queries: { text: ({ words }) => words.join(' ') },
  });
  const ids = ['a', 'b', 'c'];
  const peers = (await findFreePorts(3)).map((port, at) => `${ids[at]}:127.0.0.1:${port}`);
  const options = {
    // An emulator is too slow for the default timeouts.
    'raft.server.rpc.timeout.min': '2s',
    'raft.server.rpc.timeout.max': '4s',
    'raft.server.snapshot.auto.trigger.threshold': 1,
  };
  const texts = [];
  for (const word of ['before', 'after']) {
    const nodes = await Promise.all(
      ids.map((id) => startNode(list, { id, peers, options, dir: join(folder, id) })),
    );
    const client = await connect(list, peers);
    await client.append(word);
    texts.push(await client.text());
    for (const one of [client, ...nodes]) await one.close();
  }
  assert.deepEqual(texts, ['before', 'before after']);
}

/** With several drives, it loses the first in between. */
async function restartStore(hasSeveral) {
  const disks = [1, 2, 3, 4].map((number) => join(folder, `drive ${number}`));
  for (const disk of disks) mkdirSync(disk);
  const declarations = { buckets: [{ name: 'files', policy: 'download' }] };
  const options = {
    directory: disks[0],
    declarations,
    ...(hasSeveral && { disks, redundancy: 'rs-2-2' }),
  };
  const objects = Object.entries({ 'a\\b:c': randomBytes(100), large: randomBytes(3e6) });
  const first = await startObjectStore(options);
  for (const [key, bytes] of objects) await first.client.put('files', key, bytes);
  await first.close();
  if (hasSeveral) rmSync(disks[0], { recursive: true });
  mkdirSync(disks[0], { recursive: true });
  const second = await startObjectStore(options);
  for (const [key, bytes] of objects) {
    const reply = await fetch(`${second.endpoint}/files/${encodeURIComponent(key)}`);
    assert.ok(bytes.equals(Buffer.from(await reply.arrayBuffer())), `${key} differs`);
  }
  await second.close();
}

assert.doesNotThrow(() => new StoreStateMachine());
await restartGroup();
console.log('The group has kept its state.');
await restartStore(!process.argv.includes('--one-drive'));
rmSync(folder, { recursive: true });
console.log('The trial has passed.');
