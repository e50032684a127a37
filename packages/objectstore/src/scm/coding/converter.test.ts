import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ModelCluster } from '../model-cluster.test-support.js';

function setUp() {
  const model = new ModelCluster(1, 3, 3);
  model.run(5000);
  // The model's datanodes do not announce erasure coding.
  for (const node of model.scm.cluster.nodes.values()) node.knowsShards = true;
  const stateOf = (id: number) => model.scm.cluster.containers.get(id)?.row.state;
  return { model, stateOf };
}

test('a new policy closes a container whose first block no heartbeat has reported yet', () => {
  const { model, stateOf } = setUp();
  assert.equal(model.write(), true);
  const [id] = model.blocks.values();
  model.call((scm) => scm.setRedundancy({ policy: 'rs-2-1' }));
  assert.equal(stateOf(id), 'closing');
});

test('the first policy of a new store leaves its empty containers open', () => {
  const { model, stateOf } = setUp();
  const { containers } = model.call((scm) => scm.writableContainers({}));
  model.call((scm) => scm.setRedundancy({ policy: 'rs-2-1', ifUnset: true }));
  assert.deepEqual(new Set(containers.map((one) => stateOf(one.containerId))), new Set(['open']));
});
