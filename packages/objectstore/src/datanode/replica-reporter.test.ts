import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplicaReporter } from './replica-reporter.js';

test('many lost replicas are reported by their ids, and many changed ones in pages', () => {
  const ids = Array.from({ length: 100 }, (_, n) => n + 1);
  const newsOf = (report: object | undefined) => {
    const containers = new Map(ids.map((id) => [id, { report, row: { state: 'closed' } }]));
    const changed = new Set<number>();
    const reporter = new ReplicaReporter({ containers, changed }, 2);
    reporter.onReply(reporter.take(), { takesPages: true, needsFullReport: false }, false);
    for (const id of ids) changed.add(id);
    const { page, removedContainerIds } = reporter.take();
    return [page?.index, removedContainerIds];
  };
  assert.deepEqual(newsOf(undefined), [undefined, ids]);
  assert.deepEqual(newsOf({ state: 'closed' }), [0, []]);
});
