import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { Scheduler } from '../../common/scheduler.js';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { StoreError } from '../../model/errors.js';
import { Auditor } from './auditor.js';

test('unknown containers are counted as a task, although some calls fail', async () => {
  const runtime = new ManualRuntime();
  const used = Array.from({ length: 3050 }, (_, n) => n + 1);
  let pages = 0;
  const replies = {
    takeAudits: () => ({ audits: [] }),
    findUnknown: ({ containerIds }) => ({
      containerIds: containerIds.filter((id) => id % 1000 < 1),
    }),
    listUsedContainers({ after, limit }) {
      if (limit > 1 && ++pages % 3 === 0) throw new StoreError('Unavailable', 'no reply');
      return { items: used.slice(after, after + limit), isTruncated: after + limit < used.length };
    },
  };
  const service = { call: async (method, args) => replies[method](args) };
  const client = { om: service, scm: service };
  const task = new Scheduler(runtime).task('inventory');
  const auditor = new Auditor({ task, client, runtime, logger: NULL_LOGGER, isLeader: () => true });
  await runtime.advance(15_000);
  await auditor.close();
  assert.deepEqual(auditor.findings[0]?.fields, { containers: 3 });
  assert.notEqual(task.status.completedMs, undefined);
});
