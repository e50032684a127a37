/**
 * The script of `pulled-drives.servers.slow.test.ts`, in a mount namespace of its own. Its
 * arguments are the policy, the number of drives, and how many are pulled at once.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from 'kontiki/testing';
import { ObjectStore } from '../../client/object-store.js';
import { isStoreError } from '../../model/errors.js';
import { NodeProcess } from '../../testing/index.js';
import { reservePorts } from '../ports.js';
import { WAIT_MS } from './cluster.test-support.js';

const [policy, driveCount, atOnce] = process.argv.slice(2) as [string, string, string];
const SIZES = [200, 30_000, 300_000];
const SETTINGS = [
  'scm.heartbeatMs=200',
  'scm.syncRetryMs=200',
  'scm.closeTimeoutMs=3000',
  'scm.unprotectedCloseMs=500',
  'datanode.diskCheckMs=300',
  'scm.minFreeBytes=1000000',
];

const folder = mkdtempSync(`${tmpdir()}/kontiki-pulled-`);
const drives = Array.from({ length: Number(driveCount) }, (_, n) => `${folder}/${n}`);
const mounted = new Set<string>();
function insert(drive: string): void {
  mkdirSync(drive, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=512m', 'none', drive]);
  mounted.add(drive);
  mkdirSync(`${drive}/store`, { recursive: true });
}
function pull(drive: string): void {
  execFileSync('umount', ['-l', drive]);
  mounted.delete(drive);
}

const digestOf = (bytes: Buffer) => createHash('sha1').update(bytes).digest('hex');
const versions: { key: string; versionId: string | undefined; digest: string }[] = [];
const snapshots: { name: string; key: string; digest: string }[] = [];
let longestPauseMs = 0;
let lastAcknowledgedMs = Number.POSITIVE_INFINITY;
let isLoaded = true;

async function write(store: ObjectStore, writer: number, turn: number): Promise<void> {
  const body = randomBytes(SIZES[(writer + turn) % SIZES.length]!);
  const [key, digest] = [`${writer}/${turn % 3}`, digestOf(body)];
  const { versionId } = await store.put('locked', key, body);
  versions.push({ key, versionId, digest });
  longestPauseMs = Math.max(longestPauseMs, Math.round(performance.now() - lastAcknowledgedMs));
  lastAcknowledgedMs = performance.now();
  if (writer > 0 || turn % 4 > 0) return;
  await store.put('plain', 'key', body);
  await store.snapshots.create('plain', { name: `turn-${turn}` });
  snapshots.push({ name: `turn-${turn}`, key: 'key', digest });
}

async function load(store: ObjectStore, writer: number): Promise<void> {
  for (let turn = 0; isLoaded; turn++) {
    await write(store, writer, turn).catch((error) => {
      if (!isStoreError(error, 'Unavailable')) throw error;
    });
    await sleep(300);
  }
}

async function verify(store: ObjectStore, from: number): Promise<void> {
  for (const { key, versionId, digest } of versions.slice(from)) {
    assert.equal(digestOf(await store.getBytes('locked', key, { versionId })), digest);
    await assert.rejects(store.delete('locked', key, { versionId }), /protected by object lock/);
  }
  for (const { name, key, digest } of snapshots) {
    assert.equal(digestOf(await store.getBytes('plain', `.snapshot/${name}/${key}`)), digest);
  }
}

async function untilMore(count: number): Promise<void> {
  const wanted = versions.length + count;
  await eventually('uploads', () => versions.length >= wanted, 60_000);
}

async function untilWhole(store: ObjectStore): Promise<void> {
  let findings: unknown;
  const isWhole = async () => {
    const status = await store.admin.status();
    findings = [status.findings, status.storage?.redundancy];
    const { disks = 0 } = status.storage?.redundancy?.survives ?? {};
    return status.findings.length === 0 && disks >= Number(atOnce);
  };
  await eventually('the rebuild', isWhole, WAIT_MS).catch((cause) => {
    throw new Error(JSON.stringify(findings), { cause });
  });
}

async function run(node: NodeProcess): Promise<void> {
  await node.start();
  await using store = await ObjectStore.connect(node.address);
  const objectLock = { defaultRetention: { mode: 'COMPLIANCE', days: 1 } } as const;
  await store.createBucket('locked');
  await store.updateBucket('locked', { set: { versioning: 'enabled', objectLock } });
  await store.createBucket('plain');
  const writers = Promise.all([0, 1, 2].map((writer) => load(store, writer)));
  const pullEach = async () => {
    for (let first = 0; first < drives.length; first++) {
      const pulled = [...drives, ...drives].slice(first, first + Number(atOnce));
      const from = versions.length;
      await untilMore(6);
      pulled.forEach(pull);
      // Files that are open outlast the unmount, so only a new process proves that it needs none.
      await (first % 2 === 0 ? node.kill() : untilMore(6).then(() => node.kill()));
      await node.start();
      await untilMore(6);
      await verify(store, from);
      pulled.forEach(insert);
      await untilWhole(store);
    }
    isLoaded = false;
  };
  await Promise.all([writers, pullEach()]);
  await verify(store, 0);
  assert.equal((await store.admin.fsck()).lostKeyCount, 0);
}

const ports = await reservePorts();
const args = [
  ...drives.flatMap((drive) => ['--disk', `${drive}/store`]),
  ...SETTINGS.flatMap((setting) => ['--set', setting]),
  ...['--redundancy', policy],
];
const node = new NodeProcess({ directory: `${drives[0]}/meta`, port: ports.port, args });
try {
  drives.forEach(insert);
  await run(node);
  const counts = { versions: versions.length, snapshots: snapshots.length, longestPauseMs };
  process.stdout.write(JSON.stringify({ pulls: drives.length, ...counts }));
} catch (error) {
  process.stderr.write(`${node.log.slice(-40).join('\n')}\n`);
  throw error;
} finally {
  await node.kill();
  await ports.release();
  [...mounted].forEach(pull);
  rmSync(folder, { recursive: true });
}
