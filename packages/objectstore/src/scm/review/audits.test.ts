import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishAudit, outstanding, takeAudits } from './audits.js';
import {
  assertDecisions,
  BARE,
  CODED,
  DEAD,
  type Scene,
  scene,
  shard,
  UNREPORTED,
  WRITING,
} from './scene.test-support.js';

const AUDIT = { needsAudit: true } as const;

test('a container is audited once its holders have applied all that they will', () => {
  const leader = { ...WRITING, pipeline: { isLeader: true } };
  const open = { ...AUDIT, state: 'open', members: 1 } as const;
  assertDecisions(
    ({ view }) => takeAudits(view).audits.length,
    [
      [1, [{}], AUDIT],
      [0, [{}, UNREPORTED], AUDIT],
      [0, [{ state: 'sealed' }], AUDIT],
      [1, [leader], open],
      [0, [WRITING], open],
      [0, [leader], { ...open, members: 0 }],
      [1, [shard(0, { state: 'open' })], { ...open, ...CODED }],
      [0, [{}], { ...AUDIT, ...CODED }],
    ],
  );
});

test('an audit is repeated after ten seconds until nothing is lost, unless it is outdated', () => {
  const { view, container } = scene([{}], AUDIT);
  const { auditId } = container;
  finishAudit(view, { containerId: 1, auditId, lostBlocks: 1 });
  view.nowMs += 9999;
  assert.deepEqual(takeAudits(view).audits, []);
  view.nowMs += 1;
  assert.deepEqual(takeAudits(view).audits, [{ containerId: 1, auditId, isMissing: false }]);
  view.requestAudit(1);
  finishAudit(view, { containerId: 1, auditId, lostBlocks: 0 });
  assert.equal(container.row.needsAudit, true);
  finishAudit(view, { containerId: 1, auditId: container.auditId, lostBlocks: 0 });
  assert.equal(container.row.needsAudit, undefined);
});

test('a missing container that no key needs is not reported, nor its deletions if all run', () => {
  const after =
    (lostBlocks: number) =>
    ({ view, container }: Scene) => {
      view.setHealth(container, { health: 'missing', holders: [], isCorrupt: false });
      finishAudit(view, { containerId: 1, auditId: container.auditId, lostBlocks });
      return outstanding(view);
    };
  const pending = { lastDeletion: 1, pendingBlocks: 5 };
  assertDecisions(after(1), [[{ missing: 1, pendingDeletions: 5 }, [BARE], pending]]);
  assertDecisions(after(0), [
    [{ missing: 0, pendingDeletions: 0 }, [BARE], pending],
    [{ missing: 0, pendingDeletions: 5 }, [DEAD], pending],
  ]);
});
