import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { DriveBed, whyNoDrives } from '../drives/bed.js';
import { FaultyDisks } from './faulty-disk.js';

const folder = mkdtempSync(join(tmpdir(), 'kontiki-disk-'));
after(() => rmSync(folder, { recursive: true, force: true }));
const disks = FaultyDisks.compile(folder);
const options = { skip: typeof disks === 'string' ? disks : false };

/** Runs a program with a faulty disk, until it prints something. */
async function run(
  id: string,
  program: string,
  storage = join(folder, id, 'storage'),
): Promise<[ChildProcess, string]> {
  const home = join(folder, id);
  for (const path of [home, storage]) mkdirSync(path, { recursive: true });
  const environment = (disks as FaultyDisks).environmentOf(id, home, storage);
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    cwd: storage,
    env: { ...process.env, ...environment },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const [output] = (await once(child.stdout as NodeJS.ReadableStream, 'data')) as [Buffer];
  return [child, output.toString()];
}

test('unsynced writes are lost with the process, and synced ones are kept', options, async () => {
  const [child] = await run(
    'n0',
    `import { constants, open } from 'node:fs/promises';
     const file = await open('a', 'w+');
     await file.write(Buffer.from('synced '), 0, 7, 0);
     await file.datasync();
     const through = await open('a', constants.O_WRONLY | constants.O_DSYNC);
     await through.write(Buffer.from('through '), 0, 8, 7);
     await file.writev([Buffer.from('not '), Buffer.from('synced')], 15);
     console.log('written');
     process.stdin.resume();`,
  );
  child.kill('SIGKILL');
  await once(child, 'exit');
  assert.equal(readFileSync(join(folder, 'n0/storage/a'), 'utf8'), 'synced through ');
});

test('a process can start others while its threads use the disk', options, async () => {
  const [child, output] = await run(
    'forks',
    `import { spawnSync } from 'node:child_process';
     import { once } from 'node:events';
     import { Worker } from 'node:worker_threads';
     const busy = "import { statSync } from 'node:fs'; for (;;) statSync('.');";
     await once(new Worker(new URL('data:text/javascript,' + busy)), 'online');
     let succeeded = 0;
     for (let n = 0; n < 20; n++) if (spawnSync('true').status === 0) succeeded++;
     console.log(succeeded);
     process.stdin.resume();`,
  );
  child.kill('SIGKILL');
  await once(child, 'exit');
  assert.equal(output, '20\n');
});

test('reads see earlier writes, and syncs and writes fail on demand', options, async () => {
  const [child, output] = await run(
    'n1',
    `import { open } from 'node:fs/promises';
     const file = await open('a', 'w+');
     await file.write(Buffer.from('abc'), 0, 3, 0);
     const { buffer } = await file.read(Buffer.alloc(3), 0, 3, 0);
     console.log(buffer.toString());
     process.stdin.once('data', async () => {
       const codeOf = (action) => action.then(() => 'ok', (error) => error.code);
       const codes = [
         await codeOf(file.datasync()),
         await codeOf(file.write(Buffer.from('d'), 0, 1, 3)),
         await codeOf(file.write(Buffer.from('e'), 0, 1, 3)),
         await codeOf(file.datasync()),
       ];
       console.log(codes.join());
       process.exit();
     });`,
  );
  assert.equal(output, 'abc\n');
  const { stdin, stdout } = child;
  assert.ok(stdin !== null && stdout !== null);
  (disks as FaultyDisks).fail('n1', 'sync', 1);
  (disks as FaultyDisks).fail('n1', 'write', 1);
  stdin.write('go');
  const [codes] = (await once(stdout, 'data')) as [Buffer];
  assert.equal(codes.toString(), 'EIO,EIO,ok,ok\n');
  await once(child, 'exit');
  assert.equal(readFileSync(join(folder, 'n1/storage/a'), 'utf8'), 'abce');
});

test(
  "a file's size includes its unsynced writes, which are lost all the same",
  options,
  async () => {
    const [child, output] = await run(
      'n5',
      `import { open, stat } from 'node:fs/promises';
     const [file] = [await open('a', 'w'), await open('b', 'w')];
     await file.write(Buffer.from('held'), 0, 4, 3);
     await file.write(Buffer.from('x'), 0, 1, 0);
     const found = [await stat('a'), await file.stat(), await stat('b')];
     console.log(found.map(({ size }) => size).join());
     process.stdin.resume();`,
    );
    child.kill('SIGKILL');
    await once(child, 'exit');
    assert.equal(output, '7,7,0\n');
    assert.equal(readFileSync(join(folder, 'n5/storage/a'), 'utf8'), '');
  },
);

test('a sync through one descriptor keeps the writes through another', options, async () => {
  const [child] = await run(
    'n4',
    `import { open } from 'node:fs/promises';
     const files = [await open('a', 'w'), await open('a', 'r+')];
     await files[1].write(Buffer.from('kept'), 0, 4, 0);
     await files[0].datasync();
     console.log('synced');
     process.stdin.resume();`,
  );
  child.kill('SIGKILL');
  await once(child, 'exit');
  assert.equal(readFileSync(join(folder, 'n4/storage/a'), 'utf8'), 'kept');
});

test('a closed file leaves nothing to the next with its descriptor', options, async () => {
  const [child] = await run(
    'n3',
    `import { open } from 'node:fs/promises';
     const closed = await open('a', 'w');
     await closed.write(Buffer.from('held'), 0, 4, 0);
     await closed.close();
     const next = await open('b', 'w');
     await next.datasync();
     console.log('synced');`,
  );
  if (child.exitCode === null) await once(child, 'exit');
  const read = (name: string) => readFileSync(join(folder, 'n3/storage', name), 'utf8');
  assert.deepEqual([read('a'), read('b')], ['held', '']);
});

test('a full disk fails the next sync, whichever call flushed the file', options, async (t) => {
  const why = whyNoDrives();
  if (why) return t.skip(why);
  using bed = new DriveBed();
  const drive = bed.add({ sizeBytes: 2 ** 24 });
  drive.fill();
  const [child, output] = await run(
    'n2',
    `import { open } from 'node:fs/promises';
     const files = [await open('a', 'w+'), await open('b', 'w+')];
     await files[0].write(Buffer.from('held'), 0, 4, 0);
     // Open by absolute path, as servers do, which flushes the held writes.
     await open(process.cwd() + '/another', 'w');
     const codeOf = (action) => action.then(() => 'ok', (error) => error.code);
     const codes = [await codeOf(files[0].datasync()), await codeOf(files[1].datasync())];
     console.log(codes.join());`,
    drive.folder,
  );
  assert.equal(output, 'ENOSPC,ok\n');
  if (child.exitCode === null) await once(child, 'exit');
});
