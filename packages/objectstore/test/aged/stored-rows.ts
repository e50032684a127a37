/**
 * Edits the databases and folders of a stopped node. Of this folder, only this file knows the
 * stored formats: change it with them.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { nodeRuntime } from 'kontiki';
import * as INDEX from '#src/datanode/storage/rows.js';
import { Database } from '#src/db/database.js';
import { numberKey } from '#src/db/keys.js';
import { storageOf } from '#src/db/storage.js';
import type { Table, Transaction } from '#src/db/types.js';
import * as OM from '#src/om/state/tables.js';
import * as SCM from '#src/scm/state/rows.js';
import { nameOf, range, type Shape, sum } from './shape.js';

const FOLDERS = { om: 'om/db', scm: 'scm/db', datanode: 'datanode/index' };
const OBJECT_AGE_MS = 365 * 86_400_000;
/** A file of ext4 has at most 65,000 links. */
const MAX_LINKS = 30_000;

type Disks = readonly string[];

/** The ids of the model's repetitions. Repetition 0 is the model itself. */
interface Ids {
  ownerOf(repetition: number): number;
  /** The ids of its shards, or of its one replica. */
  partsOf(repetition: number): number[];
}

export const copiesOf = (disks: Disks, name: keyof typeof FOLDERS): string[] =>
  disks.map((disk) => join(disk, 'metadata', FOLDERS[name])).filter(fs.existsSync);

/** Changes one copy of a database, and replaces the other copies with the result. */
async function change<Result>(
  disks: Disks,
  name: keyof typeof FOLDERS,
  task: (database: Database) => Promise<Result>,
): Promise<Result> {
  const [directory, ...others] = copiesOf(disks, name);
  assert.ok(directory, `no disk has the database of the ${name}`);
  const database = await Database.open({
    ...{ directory, format: { name, version: 1 }, storage: storageOf(), runtime: nodeRuntime() },
    resident: [OM.COUNTERS, SCM.CLUSTER, INDEX.DISKS],
    // Each failure also rejects a call.
    onFailure() {},
  });
  const result = await task(database).finally(() => database.close());
  for (const other of others) {
    fs.rmSync(other, { recursive: true });
    fs.cpSync(directory, other, { recursive: true });
  }
  return result;
}

async function writeEach<Item>(
  database: Database,
  items: readonly Item[],
  write: (tx: Transaction, item: Item) => void,
): Promise<void> {
  for (const item of items) {
    database.write((tx) => write(tx, item));
    await database.capacity();
  }
}

async function addContainers(scm: Database, modelId: number, added: number[]): Promise<Ids> {
  const cluster = scm.get(SCM.CLUSTER, '')!;
  const { layout, pipelineId, memberCount } = (await scm.load(SCM.CONTAINERS, numberKey(modelId)))!;
  const width = layout === undefined ? 0 : layout.k + layout.m;
  const ownerOf = (n: number): number =>
    n === 0 ? modelId : cluster.nextContainerId + (n - 1) * (1 + width);
  const partsOf = (n: number): number[] =>
    layout === undefined ? [ownerOf(n)] : range(width, n === 0 ? layout.firstId : ownerOf(n) + 1);
  await writeEach(scm, added.map(ownerOf), (tx, id) =>
    tx.put(SCM.CONTAINERS, numberKey(id), {
      ...{ id, state: 'closed', pipelineId, memberCount },
      ...{ droppedDeletion: 0, lastDeletion: 0, pendingBlocks: 0 },
      ...(layout && { layout: { ...layout, firstId: id + 1 } }),
    }),
  );
  const nextContainerId = ownerOf(added.length + 1);
  scm.write((tx) => tx.put(SCM.CLUSTER, '', { ...cluster, nextContainerId }));
  return { ownerOf, partsOf };
}

async function addBlocks(index: Database, ids: Ids, added: number[]): Promise<void> {
  for (const table of [INDEX.BLOCKS, INDEX.PACKS] as Table<unknown>[]) {
    const models = await Promise.all(ids.partsOf(0).map((id) => index.all(table, numberKey(id))));
    await writeEach(index, added, (tx, repetition) => {
      for (const [part, prefix] of ids.partsOf(repetition).map(numberKey).entries()) {
        for (const [key, row] of models[part]!) {
          if (row !== INDEX.TOMBSTONE) tx.put(table, prefix + key.slice(prefix.length), row);
        }
      }
    });
  }
}

/** The result repeats a folder on a disk: with copies at first, and then with links to those. */
function repeaterOf(model: string): (disk: string, id: number) => void {
  const names = fs.readdirSync(model);
  const originals = new Map<string, { folder: string; links: number }>();
  return (disk, id) => {
    const folder = `${disk}/containers/${id}`;
    const original = originals.get(disk);
    fs.mkdirSync(folder);
    if (original !== undefined && original.links++ < MAX_LINKS) {
      for (const name of names) fs.linkSync(`${original.folder}/${name}`, `${folder}/${name}`);
    } else {
      for (const name of names) fs.copyFileSync(`${model}/${name}`, `${folder}/${name}`);
      originals.set(disk, { folder, links: 0 });
    }
  };
}

/** Each repetition begins one disk further, so that all disks get the same share. */
async function addFolders(index: Database, ids: Ids, added: number[]): Promise<void> {
  const disks = await index.all(INDEX.DISKS);
  const rows = new Map(await index.all(INDEX.CONTAINERS));
  const models = ids.partsOf(0).map((id) => {
    const row = rows.get(numberKey(id))!;
    return { row, repeat: repeaterOf(`${index.get(INDEX.DISKS, row.diskId)}/containers/${id}`) };
  });
  await writeEach(index, added, (tx, repetition) => {
    const ownerId = ids.ownerOf(repetition);
    for (const [part, id] of ids.partsOf(repetition).entries()) {
      const { row, repeat } = models[part]!;
      const [diskId, path] = disks[(repetition + part) % disks.length]!;
      repeat(path, id);
      tx.put(INDEX.CONTAINERS, numberKey(id), {
        ...{ ...row, diskId, state: 'closed', deletionSequence: 0, isUntidy: undefined },
        shard: row.shard && { ...row.shard, ownerId, firstId: ownerId + 1 },
      });
    }
  });
}

async function repeatData(disks: Disks, modelId: number, added: number[]): Promise<Ids> {
  const ids = await change(disks, 'scm', (scm) => addContainers(scm, modelId, added));
  await change(disks, 'datanode', async (index) => {
    await addBlocks(index, ids, added);
    await addFolders(index, ids, added);
  });
  return ids;
}

/** Repeats the store's one used container, the *model*, and its keys until it has this shape. */
export function repeatModel(disks: Disks, { containers, sizes }: Shape): Promise<void> {
  const added = range(containers - 1, 1);
  return change(disks, 'om', async (om) => {
    const bucketId = (await om.all(OM.BUCKETS))[0]![1].id;
    const keys = (await om.all(OM.KEYS)).map(([, row]) => row);
    const blocks = keys.map(({ data }) => data as [number, number, number] | undefined);
    const modelId = blocks[0]?.[0];
    const isOne = blocks.every((block) => block?.[0] === modelId);
    assert.ok(isOne, 'the node has spread the first objects over several containers');
    const ids = modelId === undefined ? undefined : await repeatData(disks, modelId, added);
    await writeEach(om, ids === undefined ? [] : added.map(ids.ownerOf), (tx, id) => {
      for (const block of blocks) tx.put(OM.BLOCKS, OM.pairKey(id, block![1]), [block![2], 1]);
    });
    let { lastId } = om.get(OM.COUNTERS, '')!;
    // In the order of the names, which spares the database most compactions.
    const ordered = added.toSorted((a, b) => (a % 10) - (b % 10));
    await writeEach(om, ordered, (tx, repetition) => {
      for (const [n, row] of keys.entries()) {
        const data = ids && blocks[n]!.with(0, ids.ownerOf(repetition));
        const own = { id: ++lastId, ms: row.ms - OBJECT_AGE_MS, data };
        tx.put(OM.KEYS, OM.childKey(bucketId, nameOf(repetition, n)), { ...row, ...own });
      }
    });
    om.write((tx) => tx.put(OM.COUNTERS, '', { ...tx.get(OM.COUNTERS, '')!, lastId }));
    // There is one bucket, so each row of usage counts all keys.
    const usage = { bytes: containers * sum(sizes), keys: containers * sizes.length };
    await writeEach(om, await om.all(OM.USAGE), (tx, [id]) => tx.put(OM.USAGE, id, usage));
  });
}

/** Sets the time at which all containers were last verified. */
export function setVerifiedAt(disks: Disks, scrubbedAtMs: number): Promise<void> {
  return change(disks, 'datanode', async (index) =>
    writeEach(index, await index.all(INDEX.CONTAINERS), (tx, [key, row]) =>
      tx.put(INDEX.CONTAINERS, key, { ...row, scrubbedAtMs }),
    ),
  );
}
