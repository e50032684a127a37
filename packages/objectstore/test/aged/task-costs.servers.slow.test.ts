/** Counts the rows and files that a real node's tasks touch, so that a walk over all fails. */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from 'kontiki/testing';
import type { ObjectStore } from '#src/client/object-store.js';
import { ContainerState } from '#src/datanode/storage/container-state.js';
import { Drive } from '#src/drive/drive.js';
import { MirroredSnapshot } from '#src/mirror/mirrored-snapshot.js';
import { reservePorts } from '#src/node/ports.js';
import { startNode } from '#src/node/store-node.js';
import { BUCKET } from '../drives/machine.js';
import { generateStore } from './generate.js';
import { nameOf, range } from './shape.js';

const [FEW, MANY] = [300, 800];
/** More than a cursor reads after a seek, which a start makes for each container. */
const SIZES = range(30).map(() => 20_000);
const WAIT_MS = 120_000;
const OPTIONS = {
  s3: { port: 0 },
  om: { settings: { backupIntervalMs: 0, deletionGraceMs: 1, lifecycleIntervalMs: 500 } },
  datanode: { settings: { compactionDelayMs: 1 } },
} as const;

type Counts = { rows: number; files: number };

/**
 * Work on the files of a container begins with the path of its folder, or with a listing. The
 * changes last as long as this process: mocks would keep a stack trace of each call.
 */
function count(): Counts {
  const counts = { rows: 0, files: 0 };
  const { scan, getMany } = MirroredSnapshot.prototype;
  MirroredSnapshot.prototype.scan = async function (...args) {
    const page = await scan.apply(this, args);
    counts.rows += page.rows.length;
    return page;
  };
  MirroredSnapshot.prototype.getMany = function (keys) {
    counts.rows += keys.length;
    return getMany.call(this, keys);
  };
  const { get } = Object.getOwnPropertyDescriptor(ContainerState.prototype, 'directory')!;
  Object.defineProperty(ContainerState.prototype, 'directory', {
    get() {
      counts.files++;
      return get!.call(this);
    },
  });
  const { run } = Drive.prototype;
  Drive.prototype.run = async function (start, options) {
    const result = await run.call(this, start, options as never);
    const entries = Array.isArray(result) ? result : [];
    counts.files += entries.filter((one) => /^\d+$/.test(one?.name)).length;
    return result as never;
  };
  return counts;
}

async function untilQuiet(counts: Counts): Promise<void> {
  const isQuiet = async (): Promise<boolean> => {
    const before = counts.rows + counts.files;
    await sleep(2000);
    return counts.rows + counts.files < before + 20;
  };
  await eventually('the end of the work', isQuiet, WAIT_MS);
}

/** They wait by the files, since each `status` may take a sample of the containers. */
function tasksOf(
  store: ObjectStore,
  disk: string,
  counts: Counts,
): Record<string, () => Promise<unknown>> {
  const folderOf = (container: number): string => {
    const ids = readdirSync(`${disk}/containers`).map(Number);
    return `${disk}/containers/${ids.sort((a, b) => a - b)[container]}`;
  };
  const packs = (): string => {
    try {
      return readdirSync(`${disk}/containers`, { recursive: true }).sort().join();
    } catch (error) {
      // The node has removed the folder of an empty container during the listing.
      const { code, path } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT' || path === `${disk}/containers`) throw error;
      return packs();
    }
  };
  const untilChange = async (cause: () => Promise<unknown>): Promise<void> => {
    const before = packs();
    await cause();
    await eventually('a change of the packs', () => sleep(500, packs() !== before), WAIT_MS);
  };
  const filter = { form: 'and', prefix: nameOf(9, 0).slice(0, 11) } as const;
  const lifecycle = [{ id: 'old', isEnabled: true, filter, expiration: { days: 1 } }];
  return {
    'idling and balancing': () => sleep(4000),
    // The inventory's sample comes when its pause is over, so the cheapest of several calls counts.
    async status() {
      const calls: Counts[] = [];
      for (const _ of range(6)) {
        Object.assign(counts, { rows: 0, files: 0 });
        await store.admin.status();
        calls.push({ ...counts });
      }
      await untilQuiet(counts);
      Object.assign(counts, calls.sort((a, b) => a.rows + a.files - b.rows - b.files)[0]);
    },
    'a backup': () => store.admin.backUpToDisks(),
    'deletions and a compaction': () =>
      untilChange(() => Promise.all(range(20).map((n) => store.delete(BUCKET, nameOf(7, n))))),
    'a lifecycle sweep': () =>
      untilChange(() => store.updateBucket(BUCKET, { set: { lifecycle } })),
    async 'a rebuild'() {
      const folder = folderOf(50);
      for (const name of readdirSync(folder)) rmSync(`${folder}/${name}`);
      // The number of its keys is close to that of its folder.
      const keys = range(8, 46).flatMap((container) => SIZES.map((_, n) => nameOf(container, n)));
      await untilChange(() => Promise.all(keys.map((key) => store.getBytes(BUCKET, key))));
    },
  };
}

async function costsAt(containers: number, counts: Counts): Promise<Record<string, Counts>> {
  const folder = mkdtempSync(`${tmpdir()}/kontiki-costs-`);
  const disks = [`${folder}/a`, `${folder}/b`];
  const ports = await reservePorts();
  const costs: Record<string, Counts> = {};
  const note = async (name: string): Promise<void> => {
    await untilQuiet(counts);
    costs[name] = { ...counts };
    Object.assign(counts, { rows: 0, files: 0 });
  };
  try {
    await generateStore(disks, { containers, sizes: SIZES });
    await using node = await startNode({ ...OPTIONS, disks, address: `127.0.0.1:${ports.port}` });
    await note('a start');
    for (const [name, task] of Object.entries(tasksOf(node.client, disks[0]!, counts))) {
      await task();
      await note(name);
    }
    return costs;
  } finally {
    await ports.release();
    rmSync(folder, { recursive: true });
  }
}

test('only a start costs more in a larger store, and that by containers', async (t) => {
  const counts = count();
  const [few, many] = [await costsAt(FEW, counts), await costsAt(MANY, counts)];
  t.diagnostic(JSON.stringify({ few, many }));
  for (const name of Object.keys(few)) {
    for (const unit of ['rows', 'files'] as const) {
      const each = (many[name]![unit] - few[name]![unit]) / (MANY - FEW);
      const limit = name === 'a start' ? SIZES.length : 0.5;
      assert.ok(each < limit, `${name}: ${each} more ${unit} for each further container`);
    }
  }
});
