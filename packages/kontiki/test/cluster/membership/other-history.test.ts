import assert from 'node:assert/strict';
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { NULL_LOGGER } from '#src/common/logger.js';
import { commitIndexOf } from '#src/proto/wire/index.js';
import { EntryKind } from '#src/proto/wire/types.js';
import { nodeFileSystem } from '#src/runtime/index.js';
import { inspectStorage, recoverGroup } from '#src/server/offline/index.js';
import { OtherHistoryError } from '#src/storage/errors.js';
import { eventually } from '#src/testing/eventually.js';
import { type LooseServer, LooseServers, peersOf } from './loose-servers.test-support.js';

const THREE = 'n0 n1 n2';

async function writeAndStop(servers: LooseServers, members: LooseServer[], ...values: string[]) {
  for (const value of values) await servers.write(members, value);
  const leader = await servers.leaderOf(members);
  await eventually('all have the whole log, and know that it is committed', async () => {
    const { log } = leader.division.inspection!;
    const entries = await leader.division.readLog();
    const write = entries.findLast(({ kind }) => kind === EntryKind.STATE_MACHINE)!;
    const last = entries.at(-1)!;
    const isRecorded = last.kind === EntryKind.METADATA && commitIndexOf(last) >= write.index;
    return isRecorded && members.every(({ division }) => division.appliedIndex === log.lastIndex);
  });
  await Promise.all(members.map(({ server }) => server.close()));
}

/** Only n2 keeps the writes `lost`; n0 and n1 run again from copies that were made before. */
async function restoreTwo(servers: LooseServers, lost: string[]): Promise<LooseServer[]> {
  await writeAndStop(servers, await servers.startAll(THREE), 'kept');
  const copy = (from: string, to: string) =>
    cp(servers.directoryOf(from), servers.directoryOf(to), { recursive: true });
  for (const id of ['n0', 'n1']) await copy(id, `copy-${id}`);
  await writeAndStop(servers, await servers.startAll(THREE), ...lost);
  for (const id of ['n0', 'n1']) {
    await rm(servers.directoryOf(id), { recursive: true });
    await copy(`copy-${id}`, id);
  }
  return servers.startAll(THREE, 'n0 n1');
}

async function failureOf({ division }: LooseServer): Promise<Error> {
  await eventually('the member has stopped', () => division.lifeCycleState === 'CLOSED');
  assert.ok(division.failure instanceof OtherHistoryError);
  return division.failure;
}

for (const [what, fresh] of [
  ['a shorter', ['x']],
  ['a longer', ['x', 'y', 'z', 'u', 'v']],
] as const) {
  test(`a member stops when its leader has ${what} log of another history`, async () => {
    await using servers = await LooseServers.create();
    const restored = await restoreTwo(servers, ['a', 'b', 'c']);
    for (const value of fresh) await servers.write(restored, value);
    const n2 = await servers.start('n2', THREE);
    assert.match((await failureOf(n2)).message, /different histories.*leader n[01].*replace/);
    assert.deepEqual(n2.applied, ['kept', 'a', 'b', 'c']);
    await servers.write(restored, 'more');
    assert.deepEqual((await servers.leaderOf(restored)).applied, ['kept', ...fresh, 'more']);
  });
}

test('a stopped member starts again only when the group is recovered from it', async () => {
  await using servers = await LooseServers.create();
  const restored = await restoreTwo(servers, ['a']);
  await servers.write(restored, 'x');
  const n2 = await servers.start('n2', THREE);
  await failureOf(n2);
  await Promise.all([n2, ...restored].map(({ server }) => server.close()));
  await assert.rejects(servers.start('n2', THREE), {
    code: 'KONTIKI_OTHER_HISTORY',
    message: /different histories.*other-history/,
  });
  const [directory, fs] = [servers.directoryOf('n2'), nodeFileSystem()];
  assert.match((await inspectStorage(directory, { fs })).otherHistory!, /different histories/);
  await recoverGroup(directory, peersOf('n2'), { fs, logger: NULL_LOGGER, nowText: 'now' });
  const alone = await servers.start('n2', 'n2');
  await servers.write([alone], 'b');
  assert.deepEqual(alone.applied, ['kept', 'a', 'b']);
});

test('a leader that announces no lineage is found out by the entries that it names', async () => {
  await using servers = await LooseServers.create();
  servers.rewrite = (message) => {
    const at = message.indexOf(Buffer.from([0xca, 0x3e]));
    if (at >= 0 && at < 48) message[at] = 0xda;
  };
  let restored = await restoreTwo(servers, ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']);
  const { metadata } = await inspectStorage(servers.directoryOf('n2'), { fs: nodeFileSystem() });
  // Without marks, only a term that the other history has not used tells them apart.
  while ((await servers.leaderOf(restored)).division.currentTerm <= metadata!.term) {
    await Promise.all(restored.map(({ server }) => server.close()));
    restored = await servers.startAll(THREE, 'n0 n1');
  }
  const n2 = await servers.start('n2', THREE);
  assert.match((await failureOf(n2)).message, /entry \d+ of term \d+ is committed here/);
  assert.equal(n2.applied.join(''), 'keptabcdefgh');
});

test('a flipped bit in a mark stops no member', async () => {
  await using servers = await LooseServers.create();
  await writeAndStop(servers, await servers.startAll(THREE), 'a');
  const path = join(servers.directoryOf('n2'), 'current', 'lineage');
  const flip = (_: string, digit: string) => `,"${digit === '0' ? '1' : '0'}`;
  const content = await readFile(path, 'utf8');
  await writeFile(path, content.replace(/,"([0-9a-f])(?=[0-9a-f]{15}")/g, flip));
  const again = await servers.startAll(THREE);
  await servers.write(again, 'b');
  await eventually('n2 has the write', () => again[2]!.applied.includes('b'));
  assert.match(again[2]!.lines.join(), /lineage is corrupt/);
});
