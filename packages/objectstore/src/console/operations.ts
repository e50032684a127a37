/** The safe actions on the cluster. Each resolves to a sentence that says what happened. */
import type { StoreOperation } from 'kontiki-console';
import type { ClusterAdmin } from '../client/admin/admin.js';
import type { DiskBackupReport } from '../client/admin/backup.js';
import type { ScrubReport } from '../client/admin/scrub.js';
import { StoreError } from '../model/errors.js';
import { counted } from '../model/text.js';

const MAX_NAMED_FAILURES = 5;

export async function operate(admin: ClusterAdmin, operation: StoreOperation): Promise<string> {
  switch (operation.action) {
    case 'freeze':
      await admin.freeze();
      return 'Deletion and expiry are frozen';
    case 'unfreeze':
      await admin.unfreeze();
      return 'Deletion and expiry run again';
    case 'backup':
      return backupResult(await admin.backUpToDisks());
    case 'scrub':
      return scrubResult('has started', await admin.scrub({ node: operation.node }));
    case 'cancelScrub':
      return scrubResult('has stopped', await admin.cancelScrub({ node: operation.node }));
    case 'pause':
      await admin.pauseNode(operation.node, { durationMs: operation.durationMs });
      return 'The node is in maintenance';
    case 'resume':
      await admin.resumeNode(operation.node);
      return 'The maintenance has ended';
    case 'emptyDisk':
      await admin.emptyDisk(operation.node, operation.path);
      return `${operation.path} is being emptied`;
    case 'keepDisk':
      await admin.emptyDisk(operation.node, operation.path, { cancel: true });
      return `${operation.path} is in use again`;
    default:
      return operation satisfies never;
  }
}

function backupResult({ metadata, failures }: DiskBackupReport): string {
  const done = `The metadata is backed up on ${counted(metadata.length, 'node')}`;
  const problems = failures.map(({ node, message }) => `${node}: ${message}`);
  if (metadata.length === 0 && problems.length === 0) problems.push('no datanode is healthy');
  return unlessFailed(done, problems);
}

function scrubResult(verb: string, { nodes }: ScrubReport): string {
  const problems = nodes.flatMap(({ address, failure }) =>
    failure === undefined ? [] : [`${address}: ${failure}`],
  );
  const count = counted(nodes.length - problems.length, 'datanode');
  return unlessFailed(`The scrub ${verb} on ${count}`, problems);
}

/** What succeeded on some nodes only must not look like a success. */
function unlessFailed(done: string, problems: readonly string[]): string {
  if (problems.length === 0) return done;
  const named = problems.slice(0, MAX_NAMED_FAILURES);
  if (problems.length > named.length) named.push(`${problems.length - named.length} more`);
  const next = 'Check the nodes, and try again';
  throw new StoreError('Unavailable', `${done}, with failures (${named.join('; ')}). ${next}.`);
}
