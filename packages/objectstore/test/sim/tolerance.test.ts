import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Run } from './run.js';
import { drawReplicated } from './scenario.js';

async function advance(run: Run, untilMs: number): Promise<void> {
  void run.sleep(untilMs - run.nowMs);
  await run.world.loop.run(() => run.nowMs >= untilMs);
}

test('a restore excuses the changes between its backup and itself, and no others', async () => {
  const run = new Run(drawReplicated(1));
  await advance(run, 3000);
  run.tolerance.undoSince(2000);
  const changes = [
    { startedMs: 1000, endedMs: 1999 },
    { startedMs: 1000, endedMs: 2000 },
    { startedMs: 2999, endedMs: 4000 },
    { startedMs: 3000, endedMs: 4000 },
  ];
  const excused = changes.map((change) => run.tolerance.mayBeUndone(change));
  assert.deepEqual(excused, [false, true, true, false]);
});

test('old copies put only open and changed containers in doubt', async () => {
  const run = new Run(drawReplicated(1));
  const { tolerance } = run;
  for (const id of [1, 2, 3]) tolerance.sawChange(id, id === 2);
  await advance(run, 3000);
  tolerance.sawChange(3, false);
  tolerance.rollBack(2000);
  assert.deepEqual(
    [1, 2, 3].map((id) => tolerance.isInDoubt(id)),
    [false, true, true],
  );
});

test('a fault in one folder harms and loses that container alone', () => {
  const run = new Run(drawReplicated(1));
  const { tolerance } = run;
  const machine = run.addMachine();
  const { home } = machine;
  const folders = ['/containers', '/containers/1', '/containers/2'];
  home.restore([
    ...folders.map((path) => [path, undefined] as const),
    ['/containers/1/1.pack', Buffer.from('one')],
    ['/containers/2/1.pack', Buffer.from('two')],
  ]);
  tolerance.harm(machine, [home], () => home.tree.remove('/containers/2/1.pack'));
  assert.deepEqual([tolerance.wasHarmed(1), tolerance.wasHarmed(2)], [false, true]);
  assert.deepEqual([tolerance.mayBeLost(1), tolerance.mayBeLost(2)], [false, true]);
});
