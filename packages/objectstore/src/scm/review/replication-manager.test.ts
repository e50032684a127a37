import assert from 'node:assert/strict';
import { test } from 'node:test';
import { committedRows } from '../state/committed-rows.test-support.js';
import { logDeletions, settleDeletions } from '../state/deletion-log.js';
import { review } from './container-review.js';
import { ReplicationManager } from './replication-manager.js';
import { CODED, type Scene, scene, shards, WRITING } from './scene.test-support.js';

function pipelineOfDeletion({ view, all }: Scene): unknown {
  logDeletions(view, [{ containerId: 1, localId: 7 }]);
  Object.assign(view.options, { database: committedRows(() => [7]) });
  review(view, 1);
  const commands = new ReplicationManager(view).commandsFor(all[0]!.node);
  return commands.flatMap((one) => (one.kind === 'deleteBlocks' ? [one.pipelineId ?? 'none'] : []));
}

test('only a deletion for an open replica names the pipeline, which may then create it', () => {
  const open = { state: 'open' } as const;
  const scenes = [
    scene([WRITING], { ...open, members: 1 }),
    scene([{}, {}, {}]),
    scene(shards(open, open, open), { ...CODED, ...open }),
  ];
  assert.deepEqual(scenes.map(pipelineOfDeletion), [['p'], ['none'], ['none']]);
});

test('deletions that must be loaded go out with the next heartbeat, and settle once', async () => {
  const { view, all } = scene([{}, {}, {}]);
  const row = () => view.containers.get(1)!.row;
  logDeletions(view, [{ containerId: 1, localId: 7 }]);
  Object.assign(view.options, { database: committedRows(() => [7], true) });
  review(view, 1);
  const manager = new ReplicationManager(view);
  const kinds = () => manager.commandsFor(all[0]!.node).map(({ kind }) => kind);
  assert.deepEqual(kinds(), []);
  await new Promise(setImmediate);
  assert.deepEqual(kinds(), ['deleteBlocks']);
  for (const _ of [1, 2]) settleDeletions(view, view.containers.get(1)!, row().lastDeletion);
  logDeletions(view, [{ containerId: 1, localId: 8 }]);
  await new Promise(setImmediate);
  assert.deepEqual([row().lastDeletion - row().droppedDeletion, row().pendingBlocks], [1, 1]);
});
