/**
 * `npm run bench -- site [--objects N]`: what a copy at another site costs. Two nodes get the same
 * load in turns, and one of them keeps a copy in a bucket of a third.
 */

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { COMMAND_PATH } from '#src/testing/index.js';
import {
  cleanUpAll,
  cleanUps,
  cpuMsOf,
  credentials,
  key,
  type Node,
  root,
  SMALL,
  startNode,
} from './measured-nodes.js';

const { values } = parseArgs({ options: { objects: { type: 'string', default: '10000' } } });
const OBJECTS = Number(values.objects);
if (!Number.isSafeInteger(OBJECTS) || OBJECTS < 100) throw new Error('--objects takes 100 or more');
const ROUNDS = 30;
const accessLog = join(root, 'requests');

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return (performance.now() - startedMs) / 1000;
}

async function requests(): Promise<number> {
  await sleep(1500);
  return readFileSync(accessLog, 'utf8').split('\n').length;
}

/** The CPU time of the same uploads on both nodes, with all that follows from them. */
async function compareUploads(plain: Node, copied: Node, count: number): Promise<string[]> {
  const totalsMs = [0, 0];
  for (let turn = 0; turn < 4; turn++) {
    for (const [at, one] of [plain, copied].entries()) {
      totalsMs[at]! += await cpuMsOf(one, async () => {
        await one.putSmall(Math.ceil(count / 4));
        await sleep(1000);
        if (one === copied) await one.store.admin.site.sync();
        await sleep(1500);
      });
    }
  }
  const [without, within] = totalsMs.map((ms) => (1000 * ms) / count) as [number, number];
  const peaks = [plain, copied].map(({ usage }) => (usage().peakMemoryBytes / 1e6).toFixed());
  const more = (100 * (within / without - 1)).toFixed();
  return [
    `${without.toFixed()} → ${within.toFixed()} µs, ${more} % more`,
    `${peaks.join(' → ')} MB`,
  ];
}

async function measureRounds(copied: Node): Promise<string[]> {
  const { site } = copied.store.admin;
  const round = async () => {
    for (const name of ['a', 'b', 'c']) await copied.store.put('data', name, SMALL);
    return await cpuMsOf(copied, () => site.sync());
  };
  const isBusy = async () =>
    (await copied.store.admin.status()).nodes?.[0]?.tasks?.some(({ total }) => total > 0);
  // A round may start a base, and the round after that base starts its audit.
  for (let calmRounds = 0; calmRounds < 3; ) {
    await round();
    calmRounds = (await sleep(1000).then(isBusy)) ? 0 : calmRounds + 1;
  }
  const before = await requests();
  let totalMs = 0;
  for (let n = 0; n < ROUNDS; n++) totalMs += await round();
  const perRound = ((await requests()) - before) / ROUNDS;
  await site.sync();
  const idle = (await requests()) - before - perRound * ROUNDS;
  await copied.node.stop();
  await copied.node.start();
  await round();
  const restart = `${copied.usage().cpuSeconds.toFixed(2)} s`;
  return [`${(totalMs / ROUNDS).toFixed()} ms`, perRound.toFixed(1), idle.toFixed(), restart];
}

async function compareRestore(target: Node, count: number, size: number): Promise<string> {
  const name = `files-${size}`;
  const folder = join(root, name);
  mkdirSync(folder);
  for (let n = 0; n < count; n++) writeFileSync(join(folder, `${n}`), randomBytes(size));
  const source = await startNode(`${name}-source`, '--bucket', 'data');
  const put = [COMMAND_PATH, 'put', '-r', folder, 'data', '--node', source.node.address];
  const putSeconds = await secondsOf(() =>
    promisify(execFile)(process.execPath, put, { maxBuffer: 2 ** 28 }),
  );
  const access = { url: `${target.url}/${name}`, key, credentials };
  const before = source.usage().peakMemoryBytes;
  await source.store.admin.site.set(access);
  const sendSeconds = await secondsOf(() => source.store.admin.site.sync());
  const peaks = [before, source.usage().peakMemoryBytes].map((bytes) => (bytes / 1e6).toFixed());
  const standby = await startNode(`${name}-standby`);
  const seconds = await secondsOf(() => standby.store.admin.site.follow(access));
  for (const cleanUp of cleanUps.splice(-2)) await cleanUp();
  const times = [putSeconds, sendSeconds, seconds].map((one) => `${one.toFixed(1)} s`);
  const cells = [...times, (putSeconds / seconds).toFixed(2), `${peaks.join(' → ')} MB`];
  return `| ${count} of ${size / 1024} KiB | ${cells.join(' | ')} |`;
}

try {
  const target = await startNode('target', '--bucket', 'data', '--access-log', accessLog);
  const [plain, copied] = [
    await startNode('plain', '--bucket', 'data'),
    await startNode('copied', '--bucket', 'data'),
  ];
  await copied.store.admin.site.set({ url: `${target.url}/copy`, key, credentials });
  await copied.store.admin.site.sync();
  console.log(
    '| objects | CPU of a PUT | peak memory | CPU of a round | its requests | ' +
      'those of an idle point | CPU of a restart and a round |',
  );
  console.log('|---|---|---|---|---|---|---|');
  for (const [total, added] of [
    [OBJECTS, OBJECTS],
    [10 * OBJECTS, 9 * OBJECTS],
  ] as const) {
    const cells = [
      ...(await compareUploads(plain, copied, added)),
      ...(await measureRounds(copied)),
    ];
    console.log(`| ${total} | ${cells.join(' | ')} |`);
    await plain.node.stop();
    await plain.node.start();
  }
  console.log(
    '\n| objects | `put -r` | first copy | restore | its rate, against `put -r` | ' +
      'peak memory, before → after the first copy |',
  );
  console.log('|---|---|---|---|---|---|');
  console.log(await compareRestore(target, Math.ceil(OBJECTS / 2), 4096));
  console.log(await compareRestore(target, Math.ceil(OBJECTS / 400) + 20, 16 * 1024 * 1024));
} finally {
  await cleanUpAll();
}
