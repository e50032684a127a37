import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { open } from 'node:fs/promises';
import { basename } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '#src/testing/index.js';
import { DriveBed, whyNoDrives } from './bed.js';
import type { Drive } from './drive.js';

const options = { skip: whyNoDrives() };
const MIB = 2 ** 20;
const SMALL = { sizeBytes: 32 * MIB, inodes: 64 };
const BED = new URL('bed.js', import.meta.url);
const IMPORT = `const { DriveBed, whyNoDrives } = await import('${BED}');`;

const store = (path: string, data: string | Buffer) =>
  fs.writeFileSync(path, data, { flush: true });
const text = (path: string): string => fs.readFileSync(path, 'utf8');

/** The path of a file that is not in the page cache. */
function coldFile(drive: Drive): string {
  fs.writeFileSync(`${drive.folder}/file`, Buffer.alloc(4 * MIB, 1));
  drive.unmount();
  drive.mount();
  return `${drive.folder}/file`;
}

function textOfProcess(pid: string, name: string): string {
  try {
    return text(`/proc/${pid}/${name}`);
  } catch (error) {
    assert.match((error as NodeJS.ErrnoException).code!, /ENOENT|ESRCH/);
    return '';
  }
}

/** Resolves when a request waits at the loop device of a mount point. */
function untilWaiting(mountPoint: string): Promise<unknown> {
  const path = `/sys/block/${loopOf(mountPoint)}/inflight`;
  return eventually('a waiting request', () => /[1-9]/.test(text(path)));
}

function loopOf(mountPoint: string): string {
  const mounts = text('/proc/self/mounts').split('\n');
  return basename(mounts.find((line) => line.includes(` ${mountPoint} `))!.split(' ')[0]!);
}

/** The result lists what is left of a bed with one drive. */
function watch(folder: string): () => string[] {
  // Another test may get the same loop device next, but under a new sequence number.
  const sequencePath = `/sys/block/${loopOf(`${folder}/drive1`)}/diskseq`;
  const sequence = text(sequencePath);
  const isOwn = (pid: string) =>
    /^\d+$/.test(pid) && textOfProcess(pid, 'cmdline').includes(folder);
  const left = () => [
    ...(text('/proc/self/mounts').includes(folder) ? ['mount'] : []),
    ...(text(sequencePath) === sequence ? ['loop device'] : []),
    ...(fs.readdirSync('/proc').some(isOwn) ? ['process'] : []),
    ...(fs.existsSync(folder) ? ['folder'] : []),
  ];
  assert.deepEqual(left(), ['mount', 'loop device', 'process', 'folder']);
  return left;
}

test('a drive can be mounted late, keeps its files, and can be swapped', options, () => {
  using bed = new DriveBed();
  const drive = bed.add({ ...SMALL, isMounted: false });
  assert.deepEqual(fs.readdirSync(drive.mountPoint), []);
  assert.throws(() => drive.fill(), /is unmounted, and must be working/);
  drive.mount();
  assert.notEqual(fs.statSync(drive.folder).dev, fs.statSync(bed.add(SMALL).folder).dev);
  assert.ok(fs.readFileSync(coldFile(drive)).equals(Buffer.alloc(4 * MIB, 1)));
  drive.unmount();
  drive.format();
  drive.mount();
  assert.deepEqual(fs.readdirSync(drive.folder), []);
});

test(
  'a pulled drive fails its open files, and returns with what was fsynced',
  options,
  async () => {
    using bed = new DriveBed();
    const drive = bed.add(SMALL);
    await using file = await open(`${drive.folder}/file`, 'w');
    await file.write('durable');
    await file.sync();
    drive.hang();
    const refused = assert.rejects(
      file.write('unsynced', 0).then(() => file.sync()),
      { code: /EIO|EROFS/ },
    );
    await untilWaiting(drive.mountPoint);
    drive.pull();
    await refused;
    assert.deepEqual(fs.readdirSync(drive.mountPoint), []);
    drive.mount();
    assert.equal(text(`${drive.folder}/file`), 'durable');
  },
);

test('a drive runs out of bytes or of inodes, until it is freed', options, () => {
  using bed = new DriveBed();
  const drive = bed.add(SMALL);
  const [first, second] = [`${drive.folder}/first`, `${drive.folder}/second`];
  drive.fill(MIB);
  store(first, Buffer.alloc(MIB));
  assert.throws(() => fs.appendFileSync(first, 'x'), { code: 'ENOSPC' });
  drive.free();
  drive.fillInodes();
  store(first, Buffer.alloc(2 * MIB));
  assert.throws(() => store(second, ''), { code: 'ENOSPC' });
  drive.free();
  store(second, 'x');
});

for (const [what, argsOf] of Object.entries({
  read: (path: string) => [`if=${path}`, 'of=/dev/null', 'iflag=direct'],
  write: (path: string) => ['if=/dev/zero', `of=${path}`, 'conv=notrunc,fsync'],
})) {
  test(`no signal ends a ${what} of a hung drive, and other drives work`, options, async () => {
    using bed = new DriveBed();
    const drive = bed.add(SMALL);
    store(`${drive.folder}/file`, Buffer.alloc(4096));
    drive.hang();
    const child = spawn('dd', [...argsOf(`${drive.folder}/file`), 'bs=4096', 'count=1']);
    const ended = once(child, 'exit');
    await untilWaiting(drive.mountPoint);
    child.kill('SIGKILL');
    store(`${bed.add(SMALL).folder}/file`, 'x');
    await sleep(200);
    assert.match(text(`/proc/${child.pid}/status`), /^State:\s*D/m);
    drive.resume();
    assert.deepEqual(await ended, [null, 'SIGKILL']);
  });
}

test('a drive counts what reaches it, and nothing that the page cache serves', options, () => {
  using bed = new DriveBed();
  const drive = bed.add(SMALL);
  const path = coldFile(drive);
  assert.equal(Math.floor(drive.counts.writtenBytes / MIB), 4);
  fs.statSync(path);
  const before = drive.counts;
  for (let n = 0; n < 2; n++) fs.readFileSync(path);
  assert.equal(drive.counts.readBytes - before.readBytes, 4 * MIB);
  for (let n = 0; n < 5; n++) store(`${path}${n}`, 'x');
  const flushes = drive.counts.flushes - before.flushes;
  assert.ok(flushes >= 10 && flushes <= 15, `${flushes} flushes`);
});

test('a slow drive takes the time of a seek for each scattered read', options, () => {
  using bed = new DriveBed();
  const drive = bed.add(SMALL);
  const file = fs.openSync(coldFile(drive), 'r');
  drive.setSpeed('slow');
  const [before, startMs] = [drive.counts, performance.now()];
  // Linux reads nothing ahead of reads that go backwards.
  for (let n = 60; n > 0; n--) fs.readSync(file, Buffer.alloc(1), 0, 1, n * 65_536);
  const elapsedMs = performance.now() - startMs;
  fs.closeSync(file);
  assert.equal(drive.counts.seeks - before.seeks, 60);
  assert.ok(drive.counts.busyMs - before.busyMs >= 400 && elapsedMs >= 399, `${elapsedMs} ms`);
});

const ENDS: Record<string, readonly [write: string, end: (pid: number) => void]> = {
  'closes it': ['promises.writeFile', (pid) => process.kill(pid, 'SIGHUP')],
  exits: ['promises.writeFile', (pid) => process.kill(pid, 'SIGUSR2')],
  'is killed while a thread waits': ['promises.writeFile', (pid) => process.kill(pid, 'SIGKILL')],
  'is killed while its main thread waits': ['writeFileSync', (pid) => process.kill(pid, 'SIGKILL')],
  'is terminated': ['writeFileSync', (pid) => process.kill(pid, 'SIGTERM')],
  'is killed with its group': ['writeFileSync', (pid) => process.kill(-pid, 'SIGKILL')],
};

for (const [how, [write, end]] of Object.entries(ENDS)) {
  test(`nothing is left of a bed with a hung drive when its owner ${how}`, options, async (t) => {
    const program = `${IMPORT}
      const bed = new DriveBed();
      const drive = bed.add({ sizeBytes: 2 ** 24 });
      process.on('SIGHUP', bed.close).on('SIGUSR2', () => process.exit());
      drive.hang();
      console.log(bed.folder);
      (await import('node:fs')).${write}(drive.folder + '/file', 'x', { flush: true });`;
    // The owner has a process group of its own, and is killed if this process is.
    const args = ['--pdeathsig', 'KILL', process.execPath, '--input-type=module', '-e', program];
    const owner = spawn('setpriv', args, { detached: true });
    t.after(() => owner.kill('SIGKILL'));
    const [folder] = await once(createInterface(owner.stdout), 'line');
    const left = watch(folder);
    await untilWaiting(`${folder}/drive1`);
    end(owner.pid!);
    await eventually('the end of the owner', () => (owner.exitCode ?? owner.signalCode) !== null);
    await eventually('the end of the bed', () => left().length === 0);
  });
}

test('a machine without root or without a tool is told what it lacks', options, () => {
  const ask = (change: string): string => {
    const program = `${IMPORT} ${change}; process.stdout.write(whyNoDrives())`;
    return `${execFileSync(process.execPath, ['--input-type=module', '-e', program])}`;
  };
  assert.equal(ask('process.setuid(65534)'), 'the bed of drives needs root on Linux');
  assert.match(ask("process.env.PATH = '/none'"), /needs mkfs.ext4, from the package e2fsprogs/);
});
