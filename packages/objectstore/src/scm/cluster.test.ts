import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ModelCluster } from './model-cluster.test-support.js';

test('the SCM refuses a change that breaks a rule, and logs nothing of it', () => {
  const model = new ModelCluster(1, 3, 3);
  model.run(5000);
  model.run(20_000, () => model.write());
  model.run(5000);
  const { cluster } = model.scm;
  const find = (state: string) =>
    [...cluster.containers.values()].find((c) => c.row.state === state)!;
  const [open, closed] = [find('open'), find('closed')];
  const refused = (rule: string, change: () => void) => {
    cluster.takeChanges();
    assert.throws(change, { reason: 'Internal', message: new RegExp(`the rule ${rule}\\.`) });
    assert.deepEqual(cluster.takeChanges(), []);
  };
  refused('O-1', () => cluster.updateContainer(closed, { state: 'open' }));
  refused('O-1a', () => cluster.updateContainer(closed, { pipelineId: 'another' }));
  refused('O-11', () => cluster.deleteContainer(closed, 0));
  cluster.updateContainer(open, { lastDeletion: 2, droppedDeletion: 1, keptAfter: 0 });
  refused('O-9', () => cluster.updateContainer(open, { keptAfter: 1 }));
  refused('O-9', () => cluster.updateContainer(open, { lastDeletion: 1 }));
  refused('O-9', () => cluster.updateContainer(open, { droppedDeletion: 3 }));
});
