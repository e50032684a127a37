/** The procedures of `docs/objectstore/growing.md`, and those for planned work. */
import assert from 'node:assert/strict';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { WAIT_MS } from '../test/cluster.test-support.js';
import { runbook } from './runbook.test-support.js';

const set = (...settings: string[]) => settings.flatMap((setting) => ['--set', setting]);
const containersOn = (disk: string) => readdir(join(disk, 'containers'));

test('a disk is added, another is emptied and taken out, and a scrub finds a bad bit', async () => {
  await using book = await runbook(1, set('scm.containerBlocks=4', 'datanode.diskCheckMs=100'));
  const node = book.nodes[0]!;
  const [old, added] = [book.diskOf(0), book.diskOf(1)];
  await node.start();
  await book.fill(0, 'key', 12);
  assert.match(await book.on(0, 2, 'disk', 'empty', node.address, old), /another --disk first/);
  await node.stop();
  await node.start(['--disk', added]);
  assert.match(await book.on(0, 0, 'disk', 'empty', node.address, old, '--wait'), /is empty/);
  await book.on(0, 0, 'backup');
  await eventually('no folders', async () => (await containersOn(old)).length === 0, WAIT_MS);
  await node.stop();
  await rm(old, { recursive: true });
  await (await book.place(0, added)).start();
  await book.fill(0, 'later', 4);
  await book.verify(0);
  await book.untilNoProblem(0, 1);

  assert.match(await book.on(0, 0, 'scrub', '--wait'), /ended at .* found 0 corrupt containers/);
  const files = await readdir(added, { recursive: true });
  const path = join(added, files.find((name) => name.endsWith('.block'))!);
  await writeFile(path, (await readFile(path)).fill(0, 0, 64));
  const { nodes } = JSON.parse(await book.on(0, 1, 'scrub', '--wait', '--json'));
  assert.equal(nodes[0].last.corrupt, 1);
});

test('the commands for zones, a policy and a maintenance say what follows from them', async () => {
  await using book = await runbook(3);
  await Promise.all(
    book.nodes.map((node, n) => node.start([...book.peers(), '--zone', 'abc'[n]!])),
  );
  await book.untilNoProblem(0, 3);
  assert.match(await book.on(0, 0, 'status'), /^Loss of the zone c: survived$/m);
  assert.match(await book.on(0, 0, 'redundancy', 'rs-2-1'), /That is weaker/);
  const paused = book.nodes[1]!;
  assert.match(await book.on(0, 2, 'node', 'pause', paused.address, '--for', '8d'), /1s to 7d/);
  assert.match(await book.on(0, 0, 'node', 'pause', paused.address, '--for', '1h'), /until 20/);
  await book.on(0, 0, 'safe-to-stop', paused.address, '--wait', '30');
  await paused.stop();
  assert.match(await book.on(0, 1, 'backup'), new RegExp(`^error: ${paused.address}`));
  assert.match(await book.on(0, 0, 'node', 'resume', paused.address), /is not in maintenance/);
});
