import assert from 'node:assert/strict';
import { cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import { configurationOf, createConfigurationEntry } from '../../proto/wire/index.js';
import { EntryKind } from '../../proto/wire/types.js';
import { allPeers, createConfiguration } from '../../protocol/configuration.js';
import { parsePeers } from '../../protocol/peer-syntax.js';
import { nodeFileSystem } from '../../runtime/index.js';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { replaceFile } from '../../storage/atomic-file.js';
import { TEST_DATA } from '../../storage/log.test-support.js';
import {
  readConfigurationFile,
  readTold,
  writeConfigurationFile,
} from '../../storage/meta/raft-meta-conf.js';
import { CrashPoint, Disk } from '../../testing/faults/index.js';
import { inspectStorage, moveGroup, planMove, readSegment, recoverGroup } from './index.js';
import { whileLocked } from './locked.js';

const fs = nodeFileSystem();
const OPTIONS = { fs };
/** Long enough that the length prefix of the record grows by a byte. */
const ADDRESS = `${'new.'.repeat(40)}example:7001`;

/** A copy of a directory that Ratis wrote, and its only member at ADDRESS. */
async function ratisDirectory(t: TestContext, name = 'running-before-snapshot') {
  const root = await temporaryFolder(t);
  const source = join(TEST_DATA, 'java-server', name, '02511d47-d67c-49a3-9011-abb3109a44c1');
  await cp(source, root, { recursive: true });
  const { configuration } = await inspectStorage(root, OPTIONS);
  const [member] = allPeers(configuration!);
  return { root, member: member!, peers: parsePeers(`${member!.id}:${ADDRESS}`) };
}

/** Configuration entries decoded, and all others byte for byte. */
async function entriesOf(root: string, address?: string): Promise<unknown[]> {
  const entries: unknown[] = [];
  for (const { name } of (await inspectStorage(root, OPTIONS)).segments) {
    await readSegment(join(root, 'current', name), {
      fs,
      onEntry: (entry) => {
        const { term, index, kind, stored } = entry;
        if (kind !== EntryKind.CONFIGURATION) entries.push(Buffer.from(stored).toString('hex'));
        else {
          const peers = allPeers(configurationOf(entry));
          entries.push([term, index, peers.map((p) => ({ ...p, address: address ?? p.address }))]);
        }
      },
    });
  }
  return entries;
}

async function filesOf(root: string): Promise<string[]> {
  const current = join(root, 'current');
  const names = (await readdir(current)).sort();
  return Promise.all(
    names.map(async (name) => name + (await readFile(join(current, name), 'hex'))),
  );
}

test('a move changes the addresses in log and raft-meta.conf, and nothing else', async (t) => {
  const { root, peers } = await ratisDirectory(t);
  const [untouched, expected] = [await filesOf(root), await entriesOf(root, ADDRESS)];
  assert.deepEqual((await planMove(root, peers, OPTIONS)).files, ['raft-meta.conf', 'log_0-6']);
  assert.deepEqual(await filesOf(root), untouched);
  await moveGroup(root, peers, OPTIONS);
  assert.deepEqual(await entriesOf(root), expected);
  const stored = await readConfigurationFile(fs, join(root, 'current'), NULL_LOGGER);
  assert.equal(stored?.configuration.cur.voters[0]?.address, ADDRESS);
  assert.deepEqual((await moveGroup(root, peers, OPTIONS)).files, []);
});

test('a move updates the configuration of a snapshot after the log was purged', async (t) => {
  const { root, peers } = await ratisDirectory(t, 'closed-cleanly');
  await moveGroup(root, peers, OPTIONS);
  const { configuration, problems } = await inspectStorage(root, OPTIONS);
  assert.deepEqual([configuration?.cur.voters[0]?.address, problems], [ADDRESS, []]);
});

test('a move keeps both sides of a joint configuration, and unknown fields', async (t) => {
  const { root, member } = await ratisDirectory(t);
  const current = join(root, 'current');
  const [listener] = parsePeers('l:old:1');
  const voters = [{ ...member, priority: 3 }];
  const joint = createConfiguration(
    { voters, listeners: [listener!] },
    { voters, listeners: [] },
    30,
  );
  const unknownField = Buffer.from([0xf0, 0x01, 7]);
  const content = Buffer.concat([createConfigurationEntry(undefined, joint).stored, unknownField]);
  await replaceFile(fs, current, 'raft-meta.told', content, NULL_LOGGER);
  await moveGroup(root, parsePeers(`${member.id}:new:1,l:new:2`), OPTIONS);
  const { cur, old, index } = (await readTold(fs, current, NULL_LOGGER))!;
  const peers = [...cur.voters, ...cur.listeners, ...old!.voters];
  const found = peers.map(({ address, priority }) => `${address} ${priority}`);
  assert.deepEqual([found, index], [['new:1 3', 'new:2 0', 'new:1 3'], 30]);
  assert.deepEqual((await readFile(join(current, 'raft-meta.told'))).subarray(-3), unknownField);
});

test('a crash at any step leaves an intact log, and a second run completes the move', async (t) => {
  const whole = await ratisDirectory(t);
  const expected = await entriesOf(whole.root, ADDRESS);
  await moveGroup(whole.root, whole.peers, OPTIONS);
  let at = 1;
  for (; ; at++) {
    const { root, peers } = await ratisDirectory(t);
    const disk = new Disk();
    using crash = new CrashPoint(disk, { at, from: (path) => path.endsWith('move.tmp') });
    const failure = await moveGroup(root, peers, { fs: disk.mount() }).catch(
      (error: unknown) => error,
    );
    if (!crash.hasCrashed) break;
    assert.match(String(failure), /cannot be replaced: .*EIO/);
    const { canStart, problems } = await inspectStorage(root, OPTIONS);
    assert.deepEqual([canStart, problems], [true, []], `step ${at}`);
    assert.deepEqual(await entriesOf(root, ADDRESS), expected, `step ${at}`);
    await moveGroup(root, peers, OPTIONS);
    assert.deepEqual(await filesOf(root), await filesOf(whole.root), `step ${at}`);
  }
  assert.ok(at > 8, `${at} steps`);
});

test('a move is refused for a running server, unknown ids and shared addresses', async (t) => {
  const { root, member, peers } = await ratisDirectory(t);
  const current = join(root, 'current');
  const two = createConfiguration(
    { voters: [member, ...parsePeers('b:b:1')], listeners: [] },
    undefined,
    30,
  );
  const { stored } = createConfigurationEntry(undefined, two);
  await replaceFile(fs, current, 'raft-meta.conf', stored, NULL_LOGGER);
  const before = await filesOf(root);
  await whileLocked(fs, root, 'a server', () =>
    assert.rejects(moveGroup(root, peers, OPTIONS), { code: 'KONTIKI_STORAGE_LOCKED' }),
  );
  await assert.rejects(moveGroup(root, parsePeers('x:x:1'), OPTIONS), /names none of the members/);
  const shared = parsePeers(`${member.id}:b:1`);
  await assert.rejects(moveGroup(root, shared, OPTIONS), /would both have the address b:1/);
  assert.deepEqual(await filesOf(root), before);
});

test('after a purge, a corrupt raft-meta.conf stops the start until a recovery', async (t) => {
  const { root } = await ratisDirectory(t, 'closed-cleanly');
  const [current, path] = [join(root, 'current'), join(root, 'current/raft-meta.conf')];
  const { configuration } = (await readConfigurationFile(fs, current, NULL_LOGGER))!;
  await writeConfigurationFile(fs, current, configuration, NULL_LOGGER);
  await moveGroup(root, parsePeers(`${configuration.cur.voters[0]!.id}:moved:1`), OPTIONS);
  assert.deepEqual((await inspectStorage(root, OPTIONS)).problems, []);
  await writeFile(path, (await readFile(path, 'latin1')).replace('moved', 'mowed'), 'latin1');
  const { canStart, problems } = await inspectStorage(root, OPTIONS);
  assert.equal(canStart, false);
  assert.match(problems.join(), /raft-meta\.conf is corrupt: .*purged log/);
  await recoverGroup(root, parsePeers('n0:a:1'), { fs, logger: NULL_LOGGER, nowText: 'now' });
  const after = await inspectStorage(root, OPTIONS);
  assert.deepEqual([after.canStart, after.configuration?.cur.voters[0]?.address], [true, 'a:1']);
});
