import type { Command } from 'commander';
import { CliError } from 'kontiki/cli';
import type { AuditReport } from '../../client/admin/audit.js';
import type { ObjectStore } from '../../client/object-store.js';
import { parseKeyPath } from '../../client/paths.js';
import type { AuditRecord } from '../../model/audit.js';
import { AUDIT_KINDS, DEFAULT_AUDIT_LIMIT, MAX_AUDIT_LIMIT } from '../../model/audit-query.js';
import { isStoreError } from '../../model/errors.js';
import { integer } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine, printTable, printWarning } from '../output.js';

interface AuditFlags extends ClientFlags {
  readonly user?: string;
  readonly deletions?: boolean;
  readonly reads?: boolean;
  readonly limit?: number;
}

/** One row for each object. */
function rowsOf(record: AuditRecord): string[][] {
  const { time, api, tags, via, remotehost = '-' } = record;
  const user = record.user ?? (via === 'lifecycle' ? '-' : `(${record.accessKey ?? 'anonymous'})`);
  const { objects = [{ objectName: api.object ?? '', versionId: api.versionId }] } = api;
  const { objects: count = '0', ...facts } = tags ?? {};
  const details = Object.entries(facts).map((pair) => pair.join('='));
  const rows = (objects.length > 0 ? objects : [{ objectName: '' }]).map((one) => {
    const { objectName, versionId, error = record.error ?? 'ok' } = one;
    const path = [api.bucket, objectName].filter(Boolean).join('/');
    const subject = [path, versionId && `version=${versionId}`, ...details].filter(Boolean);
    return [time, user, remotehost, via, api.name, error, subject.join(' ')];
  });
  const more = Number(count) - objects.length;
  return more > 0 ? [...rows, ['', '', '', '', '', '', `and ${more} more`]] : rows;
}

const NO_PATH = { bucket: undefined, key: undefined };

/** An empty result must not pass for a proof that nothing has happened. */
async function explainNone(store: ObjectStore, bucket: string | undefined, report: AuditReport) {
  printLine('No recent record fits.');
  if (report.sinceMs !== undefined) {
    const since = new Date(report.sinceMs).toISOString();
    printLine(`The search reached back to ${since}. Rotated files may have older records.`);
  }
  printLine('A node records nothing while it runs without its audit log.');
  if (bucket === undefined) return;
  await store.getBucket(bucket).catch((error) => {
    if (!isStoreError(error)) throw error;
    if (!isStoreError(error, 'NoSuchBucket', 'NoSuchVolume')) return printWarning(error.message);
    printLine(
      `There is no bucket ${bucket} now. A path is BUCKET/PREFIX, or /VOLUME/BUCKET/PREFIX.`,
    );
  });
}

export function addAuditCommand(program: Command): void {
  clientCommand(program, 'audit', 'show who has recently changed or deleted what, newest first')
    .argument('[path]', 'BUCKET, or BUCKET/PREFIX for the objects that begin so')
    .option('--user <name>', 'only the actions of this user or access key')
    .option('--deletions', 'only deletions')
    .option('--reads', 'also downloads and listings')
    .option('--limit <count>', 'the most records (default: 100)', integer(1, MAX_AUDIT_LIMIT))
    .action((path: string | undefined, flags: AuditFlags) =>
      withStore(flags, async (store, signal) => {
        const { bucket, key: prefix } = path === undefined ? NO_PATH : parseKeyPath(path);
        const { user, limit, deletions, reads } = flags;
        const kinds = AUDIT_KINDS.filter((kind) =>
          kind === 'read' ? reads : kind === 'deletion' || !deletions,
        );
        const nodes = flags.node.split(',');
        const report = await store.admin.searchAudit({
          bucket,
          prefix,
          user,
          kinds,
          limit,
          nodes,
          signal,
        });
        if (!report.isOn) {
          const next = 'Start each node with --audit-log FILE';
          throw new CliError(`${report.gaps.join('. ')}. ${next}`);
        }
        for (const gap of report.gaps) printWarning(`${gap}.`);
        if (flags.json) for (const record of report.records) printJson<'audit'>(record);
        else if (report.records.length === 0) await explainNone(store, bucket, report);
        else {
          const head = ['TIME', 'USER', 'FROM', 'VIA', 'ACTION', 'RESULT', 'SUBJECT'];
          printTable([head, ...report.records.flatMap(rowsOf)]);
        }
        const { length } = report.records;
        if (length < (limit ?? DEFAULT_AUDIT_LIMIT)) return;
        printWarning(`These are the newest ${length}. Raise --limit, or name a path, for more.`);
      }),
    );
}
