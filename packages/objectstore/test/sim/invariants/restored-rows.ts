/**
 * A restore starts from exactly the rows of its backup, and a recovery from all that its member had
 * applied. A row that is dropped here, such as a queued event or a pending deletion, may never be
 * missed by a client.
 */
import { inflateRawSync } from 'node:zlib';
import { everyRowOf, recordOf } from '#src/db/engine/simulated-engine.test-support.js';
import { rowsInFiles } from '#src/db/engine/simulated-files.test-support.js';
import type { StoredRow, StoredRows } from '#src/db/engine/types.js';
import { FLUSHES } from '#src/db/flushes.js';
import { FORMAT } from '#src/db/format.js';
import { LEVEL } from '#src/db/levels.js';
import { APPLIED } from '#src/db/positions.js';
import { decodeRecord } from '#src/db/records.js';
import { withSortedFields } from '#src/db/state-digest.js';
import { COUNTERS, FROZEN } from '#src/om/state/tables.js';
import { CLUSTER, CONTAINERS, PIPELINES, TERM } from '#src/scm/state/rows.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';

const NAME = 'restored rows';
const METADATA_BACKUP = /\/backups\/(\d+)-metadata-\w+\.backup(\/header)?$/;
const FRAME_HEADER_BYTES = 8;

/** The rows that a restore sets for the new cluster, and those that count its flushes. */
const REWRITTEN_ROWS = [APPLIED, FORMAT, LEVEL, FROZEN, TERM, FLUSHES].map(({ prefix }) => prefix);
/** The fields that it changes in other rows. */
const REWRITTEN_FIELDS: readonly (readonly [prefix: string, fields: readonly string[]])[] = [
  [COUNTERS.prefix, ['lastId']],
  [CLUSTER.prefix, ['isFrozen']],
  [PIPELINES.prefix, ['state']],
  [CONTAINERS.prefix, ['state', 'needsAudit']],
];

/** The rows of one database in the machine's newest backup, read without the store's reader. */
function backedUpRows(machine: Machine, service: string): StoredRow[] {
  const numberOf = (path: string): number => Number(METADATA_BACKUP.exec(path)?.[1] ?? -1);
  const files = machine.blockVolumes.flatMap(({ tree }) =>
    [...tree.files()].map((one) => [...one, tree] as const),
  );
  const [newest] = files.sort(([a], [b]) => numberOf(b) - numberOf(a));
  if (newest === undefined || numberOf(newest[0]) < 0) return [];
  const [path, , tree] = newest;
  if (path.endsWith('/header')) {
    const fileOf = (name: string) => tree.file(path.replace(/header$/, `${service}/${name}`));
    return rowsInFiles((name) => fileOf(name).content);
  }
  const bytes = Buffer.from(newest[1].content);
  const rows: StoredRow[] = [];
  for (let at = bytes.indexOf('\n') + 1; at < bytes.length; ) {
    const start = at + FRAME_HEADER_BYTES;
    at = start + bytes.readUInt32BE(at);
    const frame = JSON.parse(inflateRawSync(bytes.subarray(start, at)).toString());
    if (frame.database === service) rows.push(...frame.rows);
  }
  return rows;
}

/** By key: the text of each row, without what a restore rewrites. */
function comparable(rows: readonly StoredRow[]): Map<string, string> {
  const texts = new Map<string, string>();
  for (const [key, record] of rows) {
    if (REWRITTEN_ROWS.some((prefix) => key.startsWith(prefix))) continue;
    const row = decodeRecord(key, record, 'the simulator') as Record<string, unknown>;
    const [, fields = []] = REWRITTEN_FIELDS.find(([prefix]) => key.startsWith(prefix)) ?? [];
    for (const field of fields) delete row[field];
    texts.set(key, JSON.stringify(row, withSortedFields));
  }
  return texts;
}

function differenceOf(backup: readonly StoredRow[], restored: StoredRows): string | undefined {
  const wanted = comparable(backup);
  const found = comparable(everyRowOf(restored));
  const key = [...wanted.keys(), ...found.keys()].find((one) => wanted.get(one) !== found.get(one));
  return key && `${JSON.stringify(key)} as ${found.get(key)}, and its backup as ${wanted.get(key)}`;
}

export function restoredRows(run: Run): Observer {
  const sources = new Map<Machine, 'backup' | 'member'>();
  /** By machine and folder: the check of a database that is being prepared there. */
  const checks = new Map<string, () => void>();
  /** By machine and service: the last command that its member has applied. */
  const applied = new Map<string, number>();
  const checkRecovery = (machine: Machine, service: string, rows: StoredRows): void => {
    const needed = applied.get(`${machine.host} ${service}`) ?? -1;
    const record = recordOf(rows, APPLIED.prefix) ?? '';
    const { index } = decodeRecord(APPLIED.prefix, record, 'the simulator') as { index: number };
    if (index >= needed) return;
    const what = `at the entry ${index}, and its member had applied ${needed}`;
    run.fail(NAME, `the ${service} on ${machine.host} is recovered ${what}`);
  };
  const checkRestore = (machine: Machine, service: string, rows: StoredRows): void => {
    const difference = differenceOf(backedUpRows(machine, service), rows);
    run.reach('restored rows checked');
    if (difference !== undefined) {
      run.fail(NAME, `the restored ${service} on ${machine.host} has the row ${difference}`);
    }
  };
  return {
    onRestoreCommand: (machine, source) => sources.set(machine, source),
    onApply: ({ host }, { service }, index) => applied.set(`${host} ${service}`, index),
    onOpen(machine, directory, rows) {
      const [, folder, service] = /^(.*\/(om|scm)\.staged)\/db$/.exec(directory) ?? [];
      if (service === undefined) return;
      const check = sources.get(machine) === 'member' ? checkRecovery : checkRestore;
      checks.set(`${machine.host} ${folder}`, () => check(machine, service, rows));
    },
    onRenamed(machine, from, to) {
      if (/\/(om|scm)$/.test(to)) checks.get(`${machine.host} ${from}`)?.();
    },
  };
}
