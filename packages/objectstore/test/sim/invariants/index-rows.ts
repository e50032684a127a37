/** Reads the rows of a database as they are durable, or as a batch is about to make them. */
import { recordOf } from '#src/db/engine/simulated-engine.test-support.js';
import type { Batch } from '#src/db/engine/types.js';
import { decodeRecord } from '#src/db/records.js';
import type { Table } from '#src/db/types.js';
import type { DatabaseName } from '../observer.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';

const decode = <Row>(key: string, record: string | undefined): Row | undefined =>
  record === undefined ? undefined : (decodeRecord(key, record, 'the simulator') as Row);

export function durableRow<Row>(
  machine: Machine,
  [database, { prefix }]: readonly [DatabaseName, Table<Row>],
  key: string,
  batch?: Batch,
): Row | undefined {
  const full = prefix + key;
  const { rows } = machine.databases.get(database) ?? {};
  return decode(full, batch?.has(full) ? batch.get(full) : rows && recordOf(rows, full));
}

/** The changes of one table in a batch. An undefined row is deleted. */
export function changesOf<Row>(batch: Batch, { prefix }: Table<Row>): [string, Row | undefined][] {
  const changes: [string, Row | undefined][] = [];
  for (const [key, record] of batch) {
    if (key.startsWith(prefix)) changes.push([key.slice(prefix.length), decode(key, record)]);
  }
  return changes;
}

/** Where the machine has mounted the disk with this id. */
export function findDisk(machine: Machine, id: string): [Volume, string] | undefined {
  const path = machine.diskPaths.find((one) => machine.diskIdAt(one) === id);
  return path === undefined ? undefined : machine.locate(path);
}
