import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { GetObjectCommand } from '@aws-sdk/client-s3';
import { BUCKET, Machine } from '../drives/machine.js';
import { Objects } from '../drives/objects.js';
import { whyNoDrives } from '../drives/shared.js';
import { contentOf, namesIn, range, shapeOf } from './shape.js';
import { usageOf } from './usage.js';

const MAIN = fileURLToPath(new URL('./main.js', import.meta.url));

function commandIn(t: TestContext) {
  const cwd = mkdtempSync(`${tmpdir()}/kontiki-aged-`);
  t.after(() => rmSync(cwd, { recursive: true }));
  // In this way npm names the folder in which its command was typed.
  const env = { ...process.env, INIT_CWD: cwd };
  const aged = (line: string) =>
    promisify(execFile)(process.execPath, [MAIN, ...line.split(' ')], { env, signal: t.signal });
  return { cwd, aged };
}

for (const count of [1, 4]) {
  test(`a node serves every object of a store that was written to ${count} folders`, async (t) => {
    const { cwd, aged } = commandIn(t);
    await using machine = await Machine.on(range(count).map((n) => `${cwd}/${n}`));
    await aged(`--objects 35 --containers 7 --write ${range(count).join(' ')}`);
    await machine.start();
    const added = new Objects(machine);
    await using store = await machine.connect();
    const { blocks, problems } = await store.admin.fsck();
    assert.deepEqual([blocks, problems, (await store.admin.status()).om?.keys], [35, [], 35]);
    await added.add();
    const shape = shapeOf(35, 7);
    for (const [n, Key] of namesIn(shape).entries()) {
      const { Body } = await machine.s3.send(new GetObjectCommand({ Bucket: BUCKET, Key }));
      assert.ok(contentOf(shape, n % 5).equals(await Body!.transformToByteArray()), Key);
    }
    await added.verify();
  });
}

test('bad input is refused before anything is written', async (t) => {
  const { cwd, aged } = commandIn(t);
  mkdirSync(`${cwd}/used`);
  writeFileSync(`${cwd}/used/file`, '');
  symlinkSync(cwd, `${cwd}/link`);
  for (const [line, stderr] of Object.entries({
    '--write new used': /used is not empty/,
    '--write new used/file/below': /used\/file is a file/,
    '--write new link/new/inner': /link\/new\/inner and new overlap/,
    '--write new --drives 3': /--drives .* cannot be used with/,
    '--write new --objects 5 --containers 6': /6 containers cannot hold 5 objects/,
    '--objects many': /must be a whole number/,
    '--objects 50': /at least 100 containers/,
    '--rows idle,other': /--rows takes .* not "other"/,
  })) {
    await assert.rejects(aged(line), { stderr });
  }
  assert.deepEqual([readdirSync(cwd), readdirSync(`${cwd}/used`)], [['link', 'used'], ['file']]);
});

const onLinux = { skip: process.platform !== 'linux' && 'it needs Linux' };

test('the usage of a process includes that of its children', onLinux, async (t) => {
  const program = `const held = Buffer.alloc(1e8, 1);
    while (process.cpuUsage().user < 3e5) JSON.stringify(process.versions);
    console.log();
    process.stdin.on('data', () => held);`;
  const shell = spawn('sh', ['-c', '"$0" -e "$1"; true', process.execPath, program]);
  t.after(() => shell.stdin.end());
  await once(shell.stdout, 'data');
  const { cpuMs, mainMs, memoryBytes } = usageOf(shell.pid!);
  assert.ok(cpuMs - mainMs > 200 && memoryBytes > 1e8, `${cpuMs} ms and ${memoryBytes} bytes`);
});

test('the benchmark prints every row at two sizes', { skip: whyNoDrives() }, async (t) => {
  const { stdout } = await commandIn(t).aged('--objects 500 --containers 100 --seconds 1');
  t.diagnostic(stdout);
  assert.match(stdout, /\| 50 objects, 10 containers \| 500 objects, 100 containers \| ratio/);
  const ratioOf = (row: string) => Number(new RegExp(`${row}.* (\\S+) \\|\n`).exec(stdout)?.[1]);
  assert.ok(ratioOf('one copy of the block index') > 2);
  assert.match(stdout, /rebuilding a drive, MiB.*PUT of 1 MiB, 32 at a time: flushes \| - \| \d/s);
});
