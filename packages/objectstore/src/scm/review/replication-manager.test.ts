import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logDeletions } from '../state/deletion-log.js';
import { review } from './container-review.js';
import { ReplicationManager } from './replication-manager.js';
import { CODED, type Scene, scene, shards, WRITING } from './scene.test-support.js';

function pipelineOfDeletion({ view, all }: Scene): unknown {
  logDeletions(view, [{ containerId: 1, localId: 7 }]);
  Object.assign(view.options, { readDeletion: () => [7] });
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
