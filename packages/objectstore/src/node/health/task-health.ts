/** The background work of a node, as findings and as metrics. */
import { defineMetrics, gauge, type MetricRegistries, type Runtime } from 'kontiki';
import type { Scheduler } from '../../common/scheduler.js';
import { type Finding, finding } from '../../model/findings.js';
import type { TaskStatus } from '../../model/tasks.js';
import { durationText } from '../../model/text.js';

export const TASK_METRICS = defineMetrics({
  application: 'objectstore',
  component: 'task',
  description: 'Background work that has run since the node started, with the label task',
  metrics: {
    left: gauge('Parts of the work in progress that are not finished'),
    done: gauge('Parts of the work in progress that are finished'),
    completionAge: gauge('Time since it last finished all its work', { unit: 'milliseconds' }),
  },
});

const STALLED_MS = 3_600_000;

export function taskFindings({ tasks }: Scheduler, node: string): Finding[] {
  // A round of backups makes its steps on other nodes, and has the finding `BackupOverdue`.
  // The copy at another site waits for its target, and has findings of its own too.
  const stalled = tasks.filter(
    ({ name, stalledMs }) => name !== 'backup' && name !== 'site' && stalledMs > STALLED_MS,
  );
  return stalled.map(({ name, stalledMs }) => {
    const what = `The ${name} of ${node} has made no progress for ${durationText(stalledMs)}`;
    const next = 'Read the log of that node, check its drives, and restart it';
    return finding('TaskStalled', { node }, what, next);
  });
}

export function observeTasks(
  metrics: MetricRegistries,
  nodeId: string,
  scheduler: Scheduler,
  { clock }: Runtime,
): void {
  const byTask = (read: (status: TaskStatus) => number | undefined) => () =>
    scheduler.tasks.flatMap(({ status }) => {
      const value = read(status);
      return value === undefined ? [] : { labels: { task: status.name }, value };
    });
  const readers = {
    left: byTask(({ total, done }) => total - done),
    done: byTask(({ done }) => done),
    completionAge: byTask(({ completedMs: ms }) => ms && Math.max(0, clock.wallTimeMs() - ms)),
  };
  metrics.acquireSet(TASK_METRICS, nodeId).observe(readers, scheduler);
}
