import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, watch } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ListObjectsV2Command, PutObjectCommand } from '@aws-sdk/client-s3';
import { eventually } from 'kontiki/testing';
import { BUCKET, Machine, settingFlags } from './machine.js';
import { failedDisks, Objects, WAIT_MS } from './objects.js';
import { hostsOf, isRunning, read, signalUnlessEnded, withDescendants } from './processes.js';
import { DriveBed, whyNoDrives } from './shared.js';

const skip = whyNoDrives();
const QUICK = settingFlags('datanode.diskCheckMs=1000');

function onFourDrives(title: string, body: (setting) => Promise<void>): void {
  test(title, { skip }, async () => {
    using bed = new DriveBed();
    const drives = bed.addMany(4);
    await using machine = await Machine.on(drives.map(({ folder }) => folder));
    const objects = new Objects(machine);
    await machine.start(QUICK);
    await objects.add();
    await body({ drives, machine, objects, hosts: () => hostsOf(machine.child.pid!) });
  });
}

async function untilClean(machine: Machine): Promise<void> {
  await using store = await machine.connect();
  const isClean = async () => (await store.admin.status()).findings.length === 0;
  await eventually('a clean status', isClean, WAIT_MS);
}

onFourDrives('hosts are replaced, and end with their node', async ({ machine, objects, hosts }) => {
  const said = (text: string): boolean => machine.log.some((line) => line.includes(text));
  const first = hosts();
  assert.equal(first.length, 3);
  process.kill(first[0], 'SIGKILL');
  await objects.add();
  await eventually('a new host', () => hosts().some((pid) => !first.includes(pid)), WAIT_MS);
  await untilClean(machine);
  assert.deepEqual(await failedDisks(machine), []);

  // The node starts again only if a read finds all hosts gone.
  for (const pid of hosts()) process.kill(pid, 'SIGKILL');
  await Promise.allSettled([objects.add()]);
  const serves = () =>
    objects.add().then(
      () => true,
      () => false,
    );
  await eventually('a write', serves, WAIT_MS);
  await objects.verify();
  assert.ok(!said('is not used'), machine.log.join('\n'));

  for (const end of ['stop', 'kill']) {
    const others = withDescendants(machine.child.pid).slice(1);
    machine.log.length = 0;
    await objects.add();
    if (end === 'stop') for (const pid of others) signalUnlessEnded(pid, 'SIGTERM');
    else process.kill(hosts()[0], 'SIGSTOP');
    await machine[end]();
    await eventually('their end', () => !others.some(isRunning), WAIT_MS);
    assert.ok(!said('has ended'), machine.log.join('\n'));
    await machine.start(QUICK);
  }
  await objects.verify();
});

onFourDrives(
  'the main thread touches no drive while it serves',
  async ({ drives, machine, objects }) => {
    const { pid } = machine.child;
    const tracer = spawn('strace', ['-y', '-s0', '-e', 'trace=%file,%desc', '-p', `${pid}`]);
    const output: Buffer[] = [];
    await once(
      tracer.stderr.on('data', (bytes) => output.push(bytes)),
      'data',
    );
    await using store = await machine.connect();
    await objects.add();
    await objects.verify();
    await machine.s3.send(new ListObjectsV2Command({ Bucket: BUCKET, Delimiter: '-' }));
    await store.admin.backUpToDisks();
    await objects.deleteAll();
    await store.admin.status();
    tracer.kill();
    await once(tracer, 'close');
    const calls = `${Buffer.concat(output)}`.split('\n');
    const isOnDrive = (line: string): boolean =>
      line.includes('/proc/self/fd/') || drives.some(({ folder }) => line.includes(folder));
    assert.ok(calls.length > 100, calls.join('\n'));
    // A lock is taken in the kernel's memory, and without waiting.
    assert.deepEqual(
      calls.filter((line) => isOnDrive(line) && !line.includes('F_OFD_SETLK')),
      [],
    );
    // LevelDB would make it wait for a mapped table or for a mutex, which no call shows.
    await machine.stop();
    await machine.start();
    assert.deepEqual(read(machine.child.pid, 'maps').split('\n').filter(isOnDrive), []);
  },
);

onFourDrives(
  'a drive that hangs in a compaction costs only its own copy',
  async ({ drives, machine, objects }) => {
    const hung = drives.find(({ folder }) => existsSync(`${folder}/metadata/om/db`));
    const { pid } = machine.child;
    let [isHung, putsSince] = [false, 0];
    const watcher = watch(`${hung.folder}/metadata/om/db`, (event) => {
      if (event !== 'rename' || isHung) return;
      isHung = true;
      hung.hang();
    });
    const fill = async (): Promise<void> => {
      // These fill the buffers of the other databases twice.
      for (; putsSince < 2500; putsSince += Number(isHung)) {
        const Key = randomUUID().repeat(25);
        const Metadata = { note: randomBytes(950).toString('hex') };
        await machine.s3.send(new PutObjectCommand({ Bucket: BUCKET, Key, Metadata, Body: 'x' }));
      }
    };
    try {
      await Promise.all(Array.from({ length: 32 }, fill));
      await objects.add();
      await objects.verify();
      const dropped = machine.log.filter((line) => line.includes('is not used'));
      assert.deepEqual(
        dropped.filter((line) => !line.includes(hung.folder)),
        [],
      );
      assert.equal(machine.child.pid, pid);
    } finally {
      watcher.close();
      hung.pull();
    }
  },
);

onFourDrives(
  'killed hosts and power failures lose nothing',
  async ({ drives, machine, objects, hosts }) => {
    const rounds = process.env['KONTIKI_TEST_LONG'] === '1' ? 12 : 3;
    for (let round = 0; round < rounds; round++) {
      let hasPower = true;
      const write = async (): Promise<void> => {
        while (hasPower) await objects.add().catch((error) => assert.ok(!hasPower, error));
      };
      const writers = Promise.all([write(), write()]);
      await sleep(randomInt(1500));
      if (hosts().length === 3) process.kill(hosts()[randomInt(3)], 'SIGKILL');
      await sleep(randomInt(3000));
      hasPower = false;
      const processes = withDescendants(machine.child.pid);
      await machine.kill();
      for (const drive of drives) drive.pull();
      await writers;
      await eventually('their end', () => !processes.some(isRunning), WAIT_MS);
      for (const drive of drives) drive.mount();
      await machine.start([...QUICK, ...settingFlags('om.backupIntervalMs=500')]);
      await untilClean(machine);
    }
    await objects.verify();
  },
);
