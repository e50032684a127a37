/** The flags and variables for logs, which `start` and `server` share. */
import { type Command, Option } from 'commander';
import { LOG_LEVELS } from 'kontiki';
import { badArgument } from 'kontiki/cli';
import { OFF, ON } from '../../client/access/declared-providers.js';
import type { AuditOptions, AuditWebhook } from '../../node/config/audit-options.js';
import { repeated } from '../arguments.js';
import { unquoted, variable } from './minio-environment.js';

export interface AuditFlags {
  readonly auditLog?: string;
  readonly auditWebhook?: readonly string[];
}

export function addLogFlags(command: Command): Command {
  return command
    .option('--audit-log <file>', 'append a record of each action of a user; - is standard output')
    .option('--audit-webhook <url>', 'send these records to a webhook; repeatable', repeated)
    .option('--access-log <file>', 'append a line for each S3 request; - is standard output')
    .addOption(
      new Option('--log-level <level>', 'what to log').choices(LOG_LEVELS).default('warn'),
    );
}

/** MinIO sends one record in each POST, unless its variable says otherwise. */
function minioWebhooks(): AuditWebhook[] {
  return Object.keys(process.env).flatMap((key) => {
    const [isSwitch, suffix = ''] = /^MINIO_AUDIT_WEBHOOK_ENABLE(_.+)?$/.exec(key) ?? [];
    if (!isSwitch) return [];
    const nameOf = (part: string): string => `MINIO_AUDIT_WEBHOOK_${part}${suffix}`;
    const read = (part: string) => unquoted(variable(nameOf(part))?.trim() ?? '') || undefined;
    const state = read('ENABLE') ?? 'off';
    if (OFF.test(state)) return [];
    if (!ON.test(state)) throw badArgument(`${key} must be on or off, and not ${state}`);
    const [url, size = '1'] = [read('ENDPOINT'), read('BATCH_SIZE')];
    if (!url || !/^https?:\/\//i.test(url) || !URL.canParse(url))
      throw badArgument(`${key} needs an http: or https: URL in ${nameOf('ENDPOINT')}`);
    if (!/^[1-9]\d*$/.test(size))
      throw badArgument(`${nameOf('BATCH_SIZE')} must be a whole number from 1`);
    return { url, token: read('AUTH_TOKEN'), batchSize: Math.min(Number(size), 10_000) };
  });
}

/** Undefined if the audit log is off. */
export function auditOptionsOf({
  auditLog,
  auditWebhook = [],
}: AuditFlags): AuditOptions | undefined {
  const own = auditWebhook.map((url) => ({ url, token: variable('KONTIKI_AUDIT_TOKEN') }));
  const webhooks = [...own, ...minioWebhooks()];
  return auditLog === undefined && webhooks.length === 0 ? undefined : { file: auditLog, webhooks };
}
