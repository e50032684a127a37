import { equal, match, ok } from 'node:assert/strict';
import { cpSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { DamagedFiles } from '../../db/salvage/damaged-files.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { inProcessCluster } from '../test/cluster.test-support.js';
import { readLog } from './readable-log.js';

test('a log that passes for intact gets the later entries of another copy (O-86f)', async () => {
  await using cluster = await inProcessCluster(1);
  const directory = cluster.directoryOf(0);
  const copy = (name: string): string => {
    const [group] = readdirSync(`${directory}/om/raft`).filter((one) => one.includes('-'));
    cpSync(`${directory}/om/raft/${group}`, `${directory}/${name}`, { recursive: true });
    return `${directory}/${name}`;
  };
  const copies = [];
  for (const name of ['short', 'long']) {
    await (await cluster.start(0)).client.createBucket(name);
    await cluster.stop(0);
    copies.push(copy(name));
  }
  const [short, long] = copies as [string, string];
  const fs = machineFileSystem();
  const read = (path: string, paths: string[]) =>
    readLog(fs, path, { files: new DamagedFiles(fs), paths });
  const whole = await read(long, [short, long]);
  equal(whole.problem, undefined);
  ok((await read(short, [])).lastIndex < whole.lastIndex);
  const continued = await read(short, [short, long]);
  equal(continued.lastIndex, whole.lastIndex);
  match(`${continued.problem}`, /only another copy has its entries after \d/);
});
