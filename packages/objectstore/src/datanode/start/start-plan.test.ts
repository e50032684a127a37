import { deepEqual, equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { type FoundFolder, judgeFolder, judgeRow } from './start-plan.js';

const shard = { k: 2, m: 1, firstId: 2, ownerId: 1 };
const states = ['open', 'sealed', 'closed', 'copying', 'deleted'];

/** Every combination of the values that each field may have. */
function combinations(fields: Record<string, readonly unknown[]>): never[] {
  return Object.entries(fields).reduce(
    (all, [name, values]) =>
      all.flatMap((one) => values.map((value) => ({ ...one, [name]: value }))),
    [{}],
  );
}

const ROWS = combinations({
  state: states,
  diskId: ['this', 'another'],
  isWrittenOff: [undefined, true],
  replacedDiskId: [undefined, 'this', 'a third'],
  scrubbedAtMs: [0, 5],
  wasEmptied: [undefined, true],
});

const FOLDERS: FoundFolder[] = combinations({
  diskId: ['this'],
  hasMatchingMark: [true, false],
  row: [undefined, ...ROWS],
  home: ['found', 'missing', 'away'],
  content: ['nothing', 'files', 'manifest', 'file with an id', 'other file'],
});

/** The condition of each line of the spec's table. The first line that applies counts. */
const CONDITIONS: Record<string, (found: FoundFolder) => boolean> = {
  F1: ({ content }) => content === 'file with an id',
  F2: ({ content }) => content === 'other file',
  F3: ({ row, hasMatchingMark }) => row?.diskId === 'this' && hasMatchingMark,
  F4: ({ row }) => row?.diskId === 'this',
  F5: ({ content }) => content === 'nothing',
  F6: ({ row, content }) => row === undefined && content === 'manifest',
  F6a: ({ row }) => row?.wasEmptied === true && row.replacedDiskId === 'this',
  F7: ({ row }) => row === undefined || ['copying', 'deleted'].includes(row.state),
  F8: ({ row }) => row?.isWrittenOff === true,
  F9: ({ home }) => home === 'missing',
  F10: ({ row, home }) =>
    home === 'found' && row?.replacedDiskId === 'this' && row.scrubbedAtMs > 0,
  F11: () => true,
};

const spec = readFileSync(new URL('../../../../../spec/objectstore.md', import.meta.url), 'utf8');
const actions = new Map(
  [...spec.matchAll(/^\| ([FR]\d+a?) \|[^|]*\| ([^|]*) \|/gm)].map(([, line, action]) => [
    line,
    action,
  ]),
);

test('each line of the tables of a start in the spec has a test', () => {
  deepEqual([...actions.keys()], [...Object.keys(CONDITIONS), 'R1', 'R2', 'R3']);
});

for (const line of Object.keys(CONDITIONS)) {
  test(`a start does what line ${line} says: ${actions.get(line)}`, () => {
    const lineOf = (found: FoundFolder) =>
      Object.keys(CONDITIONS).find((n) => CONDITIONS[n]!(found));
    const cases = FOLDERS.filter((found) => lineOf(found) === line);
    deepEqual([...new Set(cases.map(judgeFolder))], [actions.get(line)]);
  });
}

test('a start deletes a copy that was not finished (R1)', () => {
  equal(judgeRow({ state: 'copying' }), actions.get('R1'));
  equal(judgeRow({ state: 'copying', shard }), actions.get('R1'));
});

test('a start closes a shard that could take writes (R2)', () => {
  equal(judgeRow({ state: 'open', shard }), actions.get('R2'));
  equal(judgeRow({ state: 'sealed', shard }), actions.get('R2'));
});

test('a start leaves any other row alone (R3)', () => {
  const replicas = combinations({ state: ['open', 'sealed', 'closed', 'deleted'] });
  const shards = combinations({ state: ['closed', 'deleted'], shard: [shard] });
  deepEqual([...new Set([...replicas, ...shards].map(judgeRow))], [actions.get('R3')]);
});
