/** The bank of the tutorial is short, strictly typed, and survives the death of all its servers. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { transformSync } from 'esbuild';
import { connect } from 'kontiki';
import { findFreePorts } from 'kontiki/testing';
import { REPOSITORY } from '../../scripts/lib/files.mjs';
import { filesOfPage } from './lib/shell-page.mjs';

const FILES = filesOfPage('tutorial.md');
const BANK = ['bank.mts', 'server.mts', 'client.mts'];

/** It compiles only if the types are inferred, and are not `any`. */
const MISUSE = `import { connect } from 'kontiki';
import bank from './bank.mjs';
const client = await connect(bank, '');
export const balances: Map<string, number> = await client.balances();
// @ts-expect-error
export const wrong: string = await client.balances();
// @ts-expect-error
await client.transfer({ from: 'a', to: 'b', cents: '1' });
// @ts-expect-error
await client.transfer();
// @ts-expect-error
await client.steal();
`;

function projectFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-bank-'));
  symlinkSync(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'), 'junction');
  return folder;
}

test('the bank has fewer than 40 lines', () => {
  // The first line of each is its name.
  const lines = BANK.flatMap((name) => FILES.get(name).trimEnd().split('\n').slice(1));
  assert.ok(lines.length < 40, `${lines.length} lines`);
});

test('the bank compiles under strict TypeScript, and wrong calls do not', (t) => {
  const folder = projectFolder();
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  for (const [name, text] of [...FILES, ['misuse.mts', MISUSE]])
    writeFileSync(join(folder, name), text);
  const source = join(REPOSITORY, 'packages/kontiki/src');
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    module: 'nodenext',
    target: 'es2025',
    types: ['node'],
    paths: { kontiki: [`${source}/index.ts`], 'kontiki/testing': [`${source}/testing/index.ts`] },
  };
  writeFileSync(
    join(folder, 'tsconfig.json'),
    JSON.stringify({ compilerOptions, include: ['*.mts'] }),
  );
  const compiler = join(REPOSITORY, 'node_modules/@typescript/native/bin/tsc');
  const { status, stdout } = spawnSync(process.execPath, [compiler, '-p', folder], {
    encoding: 'utf8',
  });
  assert.equal(status, 0, stdout);
});

test('the bank loses nothing when all three processes are killed under load', async (t) => {
  const folder = projectFolder();
  let servers = [];
  const killAll = () =>
    Promise.all(servers.splice(0).map((child) => child.kill('SIGKILL') && once(child, 'exit')));
  t.after(async () => {
    await killAll();
    rmSync(folder, { recursive: true, force: true });
  });
  for (const name of BANK) {
    const { code } = transformSync(FILES.get(name), { loader: 'ts', target: 'node26' });
    writeFileSync(join(folder, name.replace('.mts', '.mjs')), code);
  }
  const ids = ['n0', 'n1', 'n2'];
  const PEERS = (await findFreePorts(3)).map((port, i) => `${ids[i]}:127.0.0.1:${port}`).join(',');
  const startAll = () => {
    const options = {
      cwd: folder,
      env: { ...process.env, PEERS },
      stdio: ['ignore', 'pipe', 'inherit'],
    };
    servers = ids.map((id) => spawn(process.execPath, ['server.mjs', id], options));
    return Promise.all(servers.map(({ stdout }) => once(stdout, 'data')));
  };
  const { default: bank, InsufficientFunds } = await import(
    pathToFileURL(join(folder, 'bank.mjs'))
  );
  await startAll();
  const client = await connect(bank, PEERS, { connectTimeoutMs: 60_000, timeoutMs: 55_000 });
  t.after(() => client.close());
  const pay = (cents) => client.transfer({ from: 'alice', to: 'bob', cents });
  await pay(100);
  await assert.rejects(pay(901), InsufficientFunds);
  for (const serverId of ids) {
    await client.raft.io().sendReadOnly(bank.encode('balances'), { serverId });
    await client.raft.snapshotManagement(serverId).create(60_000, { force: true });
    const files = readdirSync(join(folder, 'data', serverId, client.raft.groupId.uuid, 'sm'));
    assert.equal(files.filter((name) => /^snapshot\.\d+_\d+$/.test(name)).length, 1);
  }
  const payments = Array.from({ length: 500 }, () => pay(1));
  await payments[150];
  await killAll();
  await Promise.all([startAll(), ...payments]);
  assert.deepEqual([...(await client.balances())].flat(), ['alice', 400, 'bob', 600]);
});
