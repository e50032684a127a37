/** `webhook`. */
import { type Command, Option } from 'commander';
import { badArgument } from 'kontiki/cli';
import type { ClusterAdmin } from '../../client/admin/admin.js';
import { parseBucket, parseKeyPath } from '../../client/paths.js';
import { WEBHOOK_FORMATS } from '../../model/events.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { counted } from '../../model/text.js';
import type { WaitingEvent, Webhook } from '../../rpc/api/protection-api.js';
import { integer } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine, printTable, printWarning } from '../output.js';
import { readTextFile } from '../text-files.js';

interface AddFlags extends ClientFlags, Pick<Webhook, 'maxBacklog' | 'format'> {
  readonly tokenFile?: string;
  /** False with `--no-token`. */
  readonly token: boolean;
  readonly dropWhenFull?: boolean;
}

type ConfirmedFlags = ClientFlags & { readonly yes?: boolean };
type BacklogFlags = ClientFlags & { readonly failed?: boolean; readonly limit: number };

const PATH_HELP = 'only those of BUCKET, BUCKET/KEY or BUCKET/FOLDER/';
const EVENTS_PER_DROP = 10_000;

export function addWebhookCommands(webhook: Command): void {
  const format = new Option(
    '--format <format>',
    "the records that it gets; a new one has by-arn: MinIO's for a rule with MinIO's ARN",
  );
  clientCommand(webhook, 'add', 'add a webhook, or change the one of this name')
    .argument('<name>')
    .argument('<url>')
    .option('--token-file <file>', 'holds the bearer token that is sent with each event')
    .addOption(new Option('--no-token', 'remove the token that it has').conflicts('tokenFile'))
    .option('--max-backlog <events>', 'the most that may wait (default: 1000000)', integer(1, 1e8))
    .option('--drop-when-full', 'with a full backlog, drop events instead of refusing changes')
    .addOption(format.choices(WEBHOOK_FORMATS))
    .action(add);
  clientCommand(webhook, 'list', 'list the webhooks and their backlogs').action(list);
  clientCommand(webhook, 'backlog', 'list the events that wait for a webhook, oldest first')
    .argument('<name>')
    .argument('[path]', PATH_HELP)
    .option('--failed', 'only those of keys whose event the webhook has not taken')
    .option('--limit <events>', 'the most to list', integer(1, 1e6), 100)
    .action(backlog);
  clientCommand(webhook, 'drop', 'drop the events that `webhook backlog --failed` lists')
    .argument('<name>')
    .argument('[path]', PATH_HELP)
    .option('--yes', 'drop them; without it they are only counted')
    .action(drop);
  clientCommand(webhook, 'remove', 'remove a webhook; the rules that name it send nothing')
    .argument('<name>')
    .option('--yes', 'drop the events that still wait for it')
    .action(remove);
}

function add(name: string, url: string, flags: AddFlags): Promise<void> {
  return withStore(flags, async ({ admin }) => {
    const { tokenFile, maxBacklog, dropWhenFull: dropsWhenFull, format } = flags;
    const token = flags.token && tokenFile && readTextFile('--token-file', tokenFile).trim();
    if (token === '') throw badArgument(`${tokenFile} is empty: write the token into it`);
    await admin.putWebhook(
      { name, url, token, maxBacklog, dropsWhenFull, format },
      { onWarning: printWarning },
    );
    const arn = `arn:minio:sqs::${name}:webhook`;
    if (flags.json) printJson<'webhook add'>({ name, arn });
    else printLine(`Buckets can now send their events to ${arn}`);
  });
}

function list(flags: ClientFlags): Promise<void> {
  return withStore(flags, async ({ admin }) => {
    const all = await admin.listWebhooks();
    const rows = all.map(({ name, url, backlog, dropped, format = 'amazon' }) => [
      name,
      url,
      `${backlog}`,
      `${dropped}`,
      format,
    ]);
    if (flags.json) for (const one of all) printJson<'webhook list'>(one);
    else printTable([['NAME', 'URL', 'BACKLOG', 'DROPPED', 'FORMAT'], ...rows]);
  });
}

/** A key names itself alone, so that dropping the events of `a.jpg` spares those of `a.jpg.xmp`. */
function filterOf(path: string | undefined): (event: WaitingEvent) => boolean {
  if (path === undefined) return () => true;
  const { bucket: named, key } = parseKeyPath(path);
  const { volume, bucket } = parseBucket(named);
  const isFolder = key === '' || key.endsWith('/');
  return (event) =>
    event.volume === volume &&
    event.bucket === bucket &&
    (isFolder ? event.key.startsWith(key) : event.key === key);
}

async function* waitingEvents(
  admin: ClusterAdmin,
  { name, path, failed }: { name: string; path: string | undefined; failed: boolean | undefined },
  signal: AbortSignal,
): AsyncGenerator<WaitingEvent> {
  const isNamed = filterOf(path);
  for await (const event of admin.listWaitingEvents(name, { signal })) {
    if (isNamed(event) && (!failed || event.failure !== undefined)) yield event;
  }
}

function backlog(name: string, path: string | undefined, flags: BacklogFlags): Promise<void> {
  return withStore(flags, async ({ admin }, signal) => {
    const events: WaitingEvent[] = [];
    for await (const event of waitingEvents(admin, { name, path, failed: flags.failed }, signal)) {
      if (events.push(event) > flags.limit) break;
    }
    const hasMore = events.splice(flags.limit).length > 0;
    if (flags.json) for (const event of events) printJson<'webhook backlog'>(event);
    else if (events.length === 0) printLine(`No such event waits for ${name}.`);
    else printTable([['TIME', 'EVENT', 'KEY', 'ATTEMPTS', 'LAST FAILURE'], ...events.map(rowOf)]);
    if (hasMore && !flags.json) printLine('More events wait. Raise --limit to see them.');
  });
}

function rowOf({ timeMs, name, volume, bucket, key, failure }: WaitingEvent): string[] {
  const path = `${volume === S3_VOLUME ? '' : `/${volume}/`}${bucket}/${key}`;
  const { attempts = 0, reason = '-' } = failure ?? {};
  return [new Date(timeMs).toISOString(), name, path, `${attempts}`, reason];
}

function drop(name: string, path: string | undefined, flags: ConfirmedFlags): Promise<void> {
  return withStore(flags, async ({ admin }, signal) => {
    const sequences: number[] = [];
    for await (const { sequence } of waitingEvents(admin, { name, path, failed: true }, signal)) {
      sequences.push(sequence);
    }
    if (sequences.length > 0 && !flags.yes) {
      const what = `this would drop ${counted(sequences.length, 'event')} permanently`;
      throw badArgument(`${what}. See them with \`webhook backlog --failed\`, and add --yes`);
    }
    let dropped = 0;
    // The latest go first. Dropping the first event of a key has the next one sent.
    while (sequences.length > 0) {
      dropped += await admin.dropEvents(name, sequences.splice(-EVENTS_PER_DROP), { signal });
    }
    if (flags.json) printJson<'webhook drop, webhook remove'>({ name, dropped });
    else printLine(`dropped ${counted(dropped, 'event')} of ${name}`);
  });
}

function remove(name: string, flags: ConfirmedFlags): Promise<void> {
  return withStore(flags, async ({ admin }) => {
    const dropped = await admin.removeWebhook(name, { dropsBacklog: flags.yes });
    if (flags.json) printJson<'webhook drop, webhook remove'>({ name, dropped });
    else printLine(`removed ${name}, and dropped ${counted(dropped, 'event')}`);
  });
}
