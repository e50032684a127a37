/** Pulls each drive of a node in turn under load, and puts an empty one in its place. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { eventually } from 'kontiki/testing';
import { ObjectStore } from '#src/client/object-store.js';
import { isStoreError } from '#src/model/errors.js';
import { reservePorts } from '#src/node/ports.js';
import { WAIT_MS } from '#src/node/test/cluster.test-support.js';
import { COMMAND_PATH, NodeProcess } from '#src/testing/index.js';
import { type Drive, DriveBed, whyNoDrives } from './shared.js';

const SIZES = [200, 30_000, 300_000];
const SETTINGS = [
  'scm.heartbeatMs=200',
  'scm.syncRetryMs=200',
  'scm.closeTimeoutMs=3000',
  'scm.unprotectedCloseMs=500',
  'datanode.diskCheckMs=300',
  'scm.minFreeBytes=1000000',
];

const skip = whyNoDrives();

const digestOf = (bytes: Buffer) => createHash('sha1').update(bytes).digest('hex');

/** What the writers have had acknowledged. */
class Load {
  readonly versions: { key: string; versionId: string | undefined; digest: string }[] = [];
  readonly snapshots: { name: string; key: string; digest: string }[] = [];
  longestPauseMs = 0;
  isRunning = true;
  #lastAcknowledgedMs = Number.POSITIVE_INFINITY;

  async #write(store: ObjectStore, writer: number, turn: number): Promise<void> {
    const body = randomBytes(SIZES[(writer + turn) % SIZES.length]!);
    const [key, digest] = [`${writer}/${turn % 3}`, digestOf(body)];
    const { versionId } = await store.put('locked', key, body);
    this.versions.push({ key, versionId, digest });
    const pauseMs = Math.round(performance.now() - this.#lastAcknowledgedMs);
    this.longestPauseMs = Math.max(this.longestPauseMs, pauseMs);
    this.#lastAcknowledgedMs = performance.now();
    if (writer > 0 || turn % 4 > 0) return;
    await store.put('plain', 'key', body);
    await store.snapshots.create('plain', { name: `turn-${turn}` });
    this.snapshots.push({ name: `turn-${turn}`, key: 'key', digest });
  }

  async run(store: ObjectStore, writer: number): Promise<void> {
    for (let turn = 0; this.isRunning; turn++) {
      await this.#write(store, writer, turn).catch((error) => {
        if (!isStoreError(error, 'Unavailable')) throw error;
      });
      await sleep(300);
    }
  }

  async verify(store: ObjectStore, from: number): Promise<void> {
    for (const { key, versionId, digest } of this.versions.slice(from)) {
      assert.equal(digestOf(await store.getBytes('locked', key, { versionId })), digest);
      await assert.rejects(store.delete('locked', key, { versionId }), /protected by object lock/);
    }
    for (const { name, key, digest } of this.snapshots) {
      assert.equal(digestOf(await store.getBytes('plain', `.snapshot/${name}/${key}`)), digest);
    }
  }

  async untilMore(count: number): Promise<void> {
    const wanted = this.versions.length + count;
    await eventually('uploads', () => this.versions.length >= wanted, 60_000);
  }
}

async function untilWhole(store: ObjectStore, atOnce: number): Promise<void> {
  let findings: unknown;
  const isWhole = async () => {
    const status = await store.admin.status();
    findings = [status.findings, status.storage?.redundancy];
    const { disks = 0 } = status.storage?.redundancy?.survives ?? {};
    return status.findings.length === 0 && disks >= atOnce;
  };
  await eventually('the rebuild', isWhole, WAIT_MS).catch((cause) => {
    throw new Error(JSON.stringify(findings), { cause });
  });
}

function declareLost(drives: readonly Drive[]): Promise<unknown> {
  const disks = drives.map(({ folder }) => `--disk=${folder}`);
  const args = ['declare-lost', `--dir=${drives[0]!.mountPoint}/meta`, ...disks, '--yes'];
  return promisify(execFile)(process.execPath, [COMMAND_PATH, ...args]);
}

async function run(node: NodeProcess, drives: readonly Drive[], atOnce: number): Promise<Load> {
  await node.start();
  await using store = await ObjectStore.connect(node.address);
  const objectLock = { defaultRetention: { mode: 'COMPLIANCE', days: 1 } } as const;
  await store.createBucket('locked');
  await store.updateBucket('locked', { set: { versioning: 'enabled', objectLock } });
  await store.createBucket('plain');
  const load = new Load();
  const writers = Promise.all([0, 1, 2].map((writer) => load.run(store, writer)));
  const pullEach = async () => {
    for (let first = 0; first < drives.length; first++) {
      const pulled = [...drives, ...drives].slice(first, first + atOnce);
      const from = load.versions.length;
      await load.untilMore(6);
      for (const drive of pulled) drive.pull();
      // Open files are still read from the page cache, so only a new process proves it needs none.
      if (first % 2 === 1) await load.untilMore(6);
      await node.kill();
      // Half of the drives cannot prove themselves, unless they have recorded the failure (O-84).
      if (first % 2 === 0 && 2 * atOnce === drives.length) await declareLost(drives);
      await node.start();
      await load.untilMore(6);
      await load.verify(store, from);
      for (const drive of pulled) drive.format();
      for (const drive of pulled) drive.mount();
      await untilWhole(store, atOnce);
    }
  };
  const pulls = pullEach().finally(() => {
    load.isRunning = false;
  });
  await Promise.all([writers, pulls]);
  await load.verify(store, 0);
  assert.equal((await store.admin.fsck()).lostKeyCount, 0);
  return load;
}

for (const [policy, count, atOnce] of [
  ['mirror-2', 2, 1],
  ['rs-3-1', 4, 1],
  ['rs-2-2', 4, 2],
] as const) {
  test(`with ${policy}, any ${atOnce} of ${count} drives may be pulled`, { skip }, async (t) => {
    using bed = new DriveBed();
    const drives = bed.addMany(count, { sizeBytes: 2 ** 29 });
    const ports = await reservePorts();
    const args = [
      ...drives.flatMap(({ folder }) => ['--disk', folder]),
      ...SETTINGS.flatMap((setting) => ['--set', setting]),
      ...['--redundancy', policy],
    ];
    const directory = `${drives[0]!.mountPoint}/meta`;
    const node = new NodeProcess({ directory, port: ports.port, args });
    try {
      const { versions, snapshots, longestPauseMs } = await run(node, drives, atOnce);
      t.diagnostic(`${versions.length} versions; longest pause ${longestPauseMs} ms`);
      assert.ok(versions.length > 10 * count && snapshots.length >= count);
    } catch (cause) {
      throw new Error(node.log.slice(-40).join('\n'), { cause });
    } finally {
      await node.kill();
      await ports.release();
    }
  });
}
