/** Storage directories: inspection, backup, restore, and recovery after the loss of a majority. */
import assert from 'node:assert/strict';
import { chown, cp, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { TEST_DATA } from '../storage/log.test-support.js';
import {
  freePorts,
  kontiki,
  kontikiProcess,
  startServer,
  stopped,
  temporaryFolder,
} from './cli.test-support.js';
import { groupDirectoryOf } from './group-directory.js';
import { parseBySchema } from './schemas.test-support.js';

const GROUP = '02511d47-d67c-49a3-9011-abb3109a44c1';

/**
 * The content and modification time of everything below a folder. Folder times reveal files that
 * were created and removed.
 */
async function stateOf(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const paths = entries.map((entry) => join(entry.parentPath, entry.name)).sort();
  return await Promise.all(
    [folder, ...paths].map(async (path) => {
      const found = await stat(path, { bigint: true });
      const content = found.isFile() ? await readFile(path, 'base64') : 'a folder';
      return `${path}, changed ${found.mtimeNs}: ${content}`;
    }),
  );
}

/** The fields of the schemas that these tests use. */
interface Report {
  readonly canStart: boolean;
  readonly problems: readonly string[];
}
interface Part {
  readonly kind: string;
  readonly term?: number;
  readonly cur?: { readonly voters: readonly { readonly id: string }[] };
  readonly logData?: string;
}

/**
 * Checks and dumps a directory as JSON. The output must match the schemas, and nothing may change.
 */
async function inspect(directory: string) {
  const before = await stateOf(directory);
  const checked = await kontiki('storage', 'check', directory, '--json');
  const dumped = await kontiki('storage', 'dump', directory, '--json');
  assert.deepEqual(await stateOf(directory), before, 'inspection changes nothing');
  const lines = dumped.out.split('\n').slice(0, -1);
  return {
    checked,
    dumped,
    report: parseBySchema<Report>('storage-check', checked.out),
    parts: lines.map((line) => parseBySchema<Part>('storage-dump', line)),
  };
}

/** Starts counter servers and increments the counter to three. */
async function counted(t: TestContext, count: number) {
  const folder = await temporaryFolder(t);
  const ports = await freePorts(count);
  const addresses = ports.map((port, i) => `n${i}:127.0.0.1:${port}`);
  const peers = addresses.join(',');
  const start = (i: number, members = peers) => {
    const own = ['--id', `n${i}`, '--storage', join(folder, `n${i}`), '--peers', members];
    return startServer(t, ...own, '-m', 'counter', '--log-level', 'error');
  };
  const servers = await Promise.all(ports.map((_, i) => start(i)));
  const incremented = await kontikiProcess('counter', 'increment', '-n', '3', '--peers', peers);
  assert.equal(incremented.out, '3\n', incremented.err);
  return { folder, addresses, start, servers, directory: join(folder, 'n0', GROUP) };
}

test('a directory is checked and dumped without a change, copied and restored', async (t) => {
  const { folder, start, servers, directory, addresses } = await counted(t, 1);
  const inUse = await kontiki('storage', 'backup', directory, join(folder, 'backup'));
  assert.match(inUse.err, /is in use: stop its server first/);
  const [server] = servers;
  assert.ok(server);
  await stopped(server, 'SIGKILL');
  const before = await stateOf(directory);
  const checked = await kontiki('storage', 'check', directory);
  assert.equal(checked.code, 0, checked.out + checked.err);
  assert.match(checked.out, /members {4}n0 since index 0\n/);
  assert.match(checked.out, /A server can start from this\.\n$/);
  const dumped = await kontiki('storage', 'dump', directory);
  assert.match(
    dumped.out,
    /^\(t:1, i:0\), CONFIGURATIONENTRY\(current:id:"n0"address:.*, old:\)$/m,
  );
  const write = 'WRITE: logData.size=9, stateMachineData.size=0, logEntryProtoSerializedSize=0';
  assert.ok(dumped.out.includes(`STATEMACHINELOGENTRY, ${write}\n`), dumped.out);
  assert.match(dumped.out, /^Num StateMachineEntries Entries: 3$/m);
  assert.match(dumped.out, /raft-meta\nterm: 1\nvotedFor: n0\n/);
  assert.match(dumped.out, /raft-meta\.conf\nconfigurationEntry \{\n {2}peers \{\n {4}id: "n0"/);
  assert.deepEqual(await stateOf(directory), before, 'inspection changes nothing');
  const { parts } = await inspect(directory);
  assert.deepEqual(
    parts.slice(0, 2).map(({ kind, term, cur }) => [kind, term, cur?.voters[0]?.id]),
    [
      ['raftMeta', 1, undefined],
      ['raftMetaConf', undefined, 'n0'],
    ],
  );
  const writes = parts.filter(({ kind }) => kind === 'write');
  assert.deepEqual(
    new Set(writes.map(({ logData = '' }) => atob(logData))),
    new Set(['INCREMENT']),
  );

  const inside = await kontiki('storage', 'backup', directory, join(directory, 'backup'));
  assert.match(inside.err, /is inside of .*: copy it elsewhere/);
  const backup = join(folder, 'backup', GROUP);
  const copied = await kontiki('storage', 'backup', directory, backup);
  assert.match(copied.out, /^copied and checked \d+ bytes\n$/, copied.err);
  const peers = addresses.join(',').replaceAll('n0', 'n9');
  const target = ['--storage', join(folder, 'n9'), '--peers', peers];
  const twice = await kontiki(
    'storage',
    'restore',
    backup,
    ...target.with(-1, `${peers},${peers}`),
  );
  assert.match(twice.err, /--peers.*n9/);
  const restored = await kontiki('storage', 'restore', backup, ...target);
  assert.equal(restored.code, 0, restored.err);
  await start(9, peers);
  assert.equal((await kontikiProcess('counter', 'get', '--peers', peers)).out, '3\n');

  // The backed-up member may have acknowledged more entries since.
  const again = ['storage', 'restore', backup, '--storage', join(folder, 'again')];
  for (const members of [[], ['--peers', `${addresses.join()},${peers}`]]) {
    const refused = await kontiki(...again, ...members);
    assert.equal(refused.code, 1);
    assert.match(refused.out, /the group can lose writes/);
    assert.deepEqual(await readdir(join(folder, 'again')).catch(() => []), []);
    const { code, err } = await kontiki(...again, ...members, '--yes');
    assert.equal(code, 0, err);
    await rm(join(folder, 'again'), { recursive: true });
  }
});

test('a storage directory with one group stands for the group directory', async (t) => {
  const folder = await temporaryFolder(t);
  const [first, second] = ['02511d47-d67c-49a3-9011-abb3109a44c1', 'another'];
  await mkdir(join(folder, first, 'current'), { recursive: true });
  await mkdir(join(folder, 'lost+found'));
  assert.equal(groupDirectoryOf(folder), join(folder, first));
  assert.equal(groupDirectoryOf(join(folder, first)), join(folder, first));
  await mkdir(join(folder, second, 'current'), { recursive: true });
  const { code, err } = await kontiki('storage', 'check', folder);
  assert.equal(code, 2);
  assert.ok(err.endsWith(`give one of ${join(folder, first)}, ${join(folder, second)}\n`), err);
});

test('a directory whose server runs is checked and dumped without a change', async (t) => {
  const { servers, directory } = await counted(t, 1);
  // Paused, not killed: it holds its lock and writes nothing.
  servers[0]?.kill('SIGSTOP');
  const inUse = await kontiki('storage', 'backup', directory, `${directory}.backup`);
  assert.match(inUse.err, /is in use: stop its server first/);
  const { checked, dumped, report, parts } = await inspect(directory);
  assert.deepEqual([checked.code, checked.err, report.canStart], [0, '', true]);
  assert.deepEqual([dumped.code, dumped.err], [0, '']);
  assert.equal(parts.filter(({ kind }) => kind === 'write').length, 3);
});

test('corruption is detected and reported, and the files are left unchanged', async (t) => {
  const { servers, directory } = await counted(t, 1);
  const [server] = servers;
  assert.ok(server);
  await stopped(server, 'SIGTERM');
  const current = join(directory, 'current');
  const segment = (await readdir(current)).find((one) => one.startsWith('log_')) ?? '';
  for (const [name, canStart, problem] of [
    ['raft-meta', false, /raft-meta is corrupt/],
    ['raft-meta.conf', true, /raft-meta\.conf is unreadable: ignored/],
    [segment, false, new RegExp(`${segment} at byte \\d+ is corrupt`)],
  ] as const) {
    const path = join(current, name);
    const intact = await readFile(path);
    await writeFile(path, intact.with(20, (intact[20] ?? 0) ^ 0x81));
    const { checked, dumped, report } = await inspect(directory);
    assert.deepEqual([checked.code, report.canStart], [1, canStart], name);
    assert.match(report.problems.join(), problem);
    assert.equal(dumped.code, 1, name);
    assert.match(dumped.err, new RegExp(`${name} (at byte \\d+ )?is corrupt`));
    if (name !== segment) await writeFile(path, intact);
  }
  const before = await stateOf(current);
  const recovered = await kontiki('storage', 'recover', directory, '--peers', 'n0:a:1', '--yes');
  assert.match(recovered.err, /is corrupt/);
  assert.deepEqual(await stateOf(current), before);
});

test('intact and corrupt Ratis files are checked and dumped without a change', async (t) => {
  const folder = await temporaryFolder(t);
  const segments = join(TEST_DATA, 'segments');
  const servers = join(TEST_DATA, 'java-server');
  const kinds = new Set<string>();
  const look = async (directory: string) => {
    const { checked, dumped, report, parts } = await inspect(directory);
    const isIntact = report.canStart && report.problems.length === 0;
    assert.equal(checked.code, isIntact ? 0 : 1, checked.out);
    if (dumped.code !== 0) assert.match(dumped.err, / is corrupt: | out of range: /);
    for (const { kind } of parts) kinds.add(kind);
    return isIntact;
  };
  const corrupt: string[] = [];
  for (const name of await readdir(segments)) {
    const current = join(folder, name, 'current');
    for (const part of [join(segments, name), join(TEST_DATA, 'meta/default')]) {
      await cp(part, current, { recursive: true });
    }
    if (!(await look(join(folder, name)))) corrupt.push(name);
  }
  assert.ok(corrupt.includes('09-open-checksum-mismatch-middle'), corrupt.join());
  assert.ok(!corrupt.includes('04-open-torn-in-proto'), corrupt.join());
  for (const name of await readdir(servers)) {
    await cp(join(servers, name), join(folder, name), { recursive: true });
    assert.ok(await look(join(folder, name, GROUP)), name);
  }
  const ofLog = ['configuration', 'dataStream', 'metadata', 'write'];
  assert.deepEqual([...kinds].sort(), [...ofLog, 'raftMeta', 'raftMetaConf', 'snapshot'].sort());
});

test('a group that lost two of three members is recovered with the remaining one', async (t) => {
  const { servers, directory, addresses, start } = await counted(t, 3);
  // Make sure that n0 itself has all the writes, not just a majority.
  const all = await kontikiProcess('counter', 'get', '--server', 'n0', '--peers', addresses.join());
  assert.equal(all.out, '3\n', all.err);
  await Promise.all(servers.map((server) => stopped(server, 'SIGKILL')));
  const [only = ''] = addresses;
  const asked = await kontiki('storage', 'recover', directory, '--peers', only);
  assert.equal(asked.code, 1);
  assert.match(asked.out, /lost members had stored are lost/);
  assert.match(asked.out, /Run it on one member only, with only that member in --peers/);
  assert.match(asked.out, /members now {3}n0, n1, n2/);
  const checked = await kontiki('storage', 'check', directory);
  const [, last] = /^last entry (\(t:\d+, i:\d+\))$/m.exec(checked.out) ?? [];
  assert.ok(last !== undefined && asked.out.includes(`last entry    ${last}\n`), asked.out);
  const recovered = await kontiki('storage', 'recover', directory, '--peers', only, '--yes');
  assert.match(recovered.out, /^The members are n0 from index \d+ on\.\n/, recovered.err);
  // The server is started with the old --peers; the configuration on disk wins.
  await start(0);
  const incremented = await kontikiProcess('counter', 'increment', '--peers', only);
  assert.equal(incremented.out, '4\n', incremented.err);
});

test('the last entry of a member may be in its snapshot only', async (t) => {
  const directory = await temporaryFolder(t);
  await cp(join(TEST_DATA, 'meta/default'), join(directory, 'current'), { recursive: true });
  await mkdir(join(directory, 'sm'));
  for (const name of ['snapshot.2_50', 'snapshot.1_99']) {
    await writeFile(join(directory, 'sm', name), 'state');
  }
  assert.match((await kontiki('storage', 'check', directory)).out, /^last entry \(t:2, i:50\)$/m);
});

test('files that root writes in a recovery belong to the user of the server', async (t) => {
  if (process.getuid?.() !== 0) return t.skip('needs root');
  const directory = await temporaryFolder(t);
  const current = join(directory, 'current');
  await cp(join(TEST_DATA, 'meta/default'), current, { recursive: true });
  await chown(current, 12_345, 12_346);
  const recovered = await kontiki('storage', 'recover', directory, '--peers', 'n0:a:1', '--yes');
  assert.equal(recovered.code, 0, recovered.err);
  const names = (await readdir(current)).map((name) => join(current, name));
  assert.ok(names.length > 2, names.join());
  for (const path of [...names, join(directory, 'in_use.lock')]) {
    const { uid, gid } = await stat(path);
    assert.deepEqual([uid, gid], [12_345, 12_346], path);
  }
});
