/** The rules that send a bucket's events to webhooks, and MinIO's call that listens to them. */
import { isEventPattern, listen } from '../../client/keys/listening.js';
import { minioRecord } from '../../model/event-records.js';
import { MAX_EVENT_RULES } from '../../model/events.js';
import type { NotificationRule } from '../../model/namespace.js';
import { callerOf } from '../../rpc/api/om-api.js';
import { authorize } from '../access.js';
import { readXml } from '../body/transfer.js';
import {
  accessKeyOf,
  type BucketCall,
  bucketRef,
  type Call,
  changeBucket,
  refOf,
  requireCurrent,
} from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { type NOTIFICATION_FILTER, NOTIFICATIONS } from '../xml/documents.js';
import type { ValueOf } from '../xml/shape.js';
import { element, leaf, root } from '../xml/write.js';
import { eventGuard } from './listener-rights.js';

export const MINIO_ARN = /^arn:minio:sqs:[^:]*:([^:]+):webhook$/;
/** `mc mirror --watch` asks for these. A bucket's listener gets neither, and ends with it. */
const BUCKET_EVENT = /^s3:Bucket(Created|Removed):\*$/;
const AMAZON_ARN = /^arn:aws:(?:sqs|sns|lambda):[^:]*:[^:]*:(?:function:)?([^:]+)$/;

export function getBucketNotification({ bucket }: BucketCall): Reply {
  const rules = (bucket.notifications ?? []).map(({ id, webhook, events, target, ...filter }) => {
    const [kind, arn] = target ?? ['Queue', `arn:minio:sqs::${webhook}:webhook`];
    const parts = Object.entries(filter).map(([name, value]) =>
      element('FilterRule', leaf('Name', name), leaf('Value', value)),
    );
    const filterXml = parts.length === 0 ? '' : element('Filter', element('S3Key', parts));
    const eventsXml = events.map((event) => leaf('Event', event));
    return element(`${kind}Configuration`, leaf('Id', id), leaf(kind, arn), eventsXml, filterXml);
  });
  return { xml: root('NotificationConfiguration', rules) };
}

function checkedEvents(events: readonly string[]): readonly string[] {
  const unknown = events.find((event) => !isEventPattern(event));
  if (unknown === undefined) return events;
  throw invalidArgument(
    'Event',
    `This store has no event ${JSON.stringify(unknown.slice(0, 64))}.`,
  );
}

export function filterOf(xml: ValueOf<typeof NOTIFICATION_FILTER> | undefined) {
  const filter: { prefix?: string; suffix?: string } = {};
  for (const { Name, Value } of xml?.S3Key?.FilterRule ?? []) {
    const name = Name.toLowerCase();
    if ((name !== 'prefix' && name !== 'suffix') || name in filter) {
      throw invalidArgument('FilterRule', 'A filter has at most one prefix and one suffix.');
    }
    filter[name] = Value;
  }
  return filter;
}

export async function putBucketNotification(call: BucketCall): Promise<Reply> {
  const xml = await readXml(call, NOTIFICATIONS);
  const given = [
    ...xml.QueueConfiguration.map((rule) => [rule, 'Queue', rule.Queue] as const),
    ...xml.TopicConfiguration.map((rule) => [rule, 'Topic', rule.Topic] as const),
    ...xml.CloudFunctionConfiguration.map(
      (rule) => [rule, 'CloudFunction', rule.CloudFunction] as const,
    ),
  ];
  const notifications = given.map(([rule, kind, arn], index): NotificationRule => {
    const [, webhook] = MINIO_ARN.exec(arn) ?? AMAZON_ARN.exec(arn) ?? [];
    if (webhook === undefined)
      throw invalidArgument(kind, 'Name a webhook as arn:minio:sqs::NAME:webhook.');
    const id = rule.Id || `rule-${index + 1}`;
    // Tools write back the rules that they have read. A declared one is shown with MinIO's ARN, and
    // must not get MinIO's records by that.
    const isDeclared =
      arn === `arn:minio:sqs::${webhook}:webhook` &&
      call.bucket.notifications?.some(
        (one) => one.id === rule.Id && one.webhook === webhook && one.target === undefined,
      );
    return {
      id,
      webhook,
      events: checkedEvents(rule.Event),
      ...filterOf(rule.Filter),
      ...(!isDeclared && { target: [kind, arn] }),
    };
  });
  if (notifications.length > MAX_EVENT_RULES)
    throw invalidArgument('Id', `There may be ${MAX_EVENT_RULES} rules.`);
  if (notifications.length > 0) await changeBucket(call, 'notifications', { notifications });
  else if (call.bucket.notifications !== undefined) {
    await call.om.call('updateBucket', { ...refOf(call), unset: ['notifications'] });
  }
  return {};
}

/** Sends lines of JSON until the client leaves. It ends with the right to listen. */
export async function listenToEvents(call: Call): Promise<undefined> {
  const { services, exchange, request, bucket } = call;
  if (bucket === undefined) authorize(call, 'ListenNotification');
  requireCurrent(call, 'listening');
  const names = request.pairs.flatMap(([name, value]) => (name === 'events' ? [value] : []));
  if (bucket === undefined && names.some((name) => BUCKET_EVENT.test(name))) {
    const message = 'This store has no events for buckets that come and go. Listen to one bucket.';
    throw invalidArgument('events', message);
  }
  const { query } = request;
  checkedEvents(names.filter((name) => !BUCKET_EVENT.test(name)));
  const filter = compact({
    events: names,
    hasWildcards: true,
    prefix: query.get('prefix'),
    suffix: query.get('suffix'),
  });
  const ref = bucket ? bucketRef(call, bucket) : callerOf(accessKeyOf(call));
  const { clock } = services.runtime;
  if (!services.listeners.tryAcquire())
    throw new S3Error('SlowDown', 'The gateway has too many listeners.');
  try {
    const batches = await listen(services, ref, filter, exchange.signal);
    exchange.leaveQueue();
    exchange.begin(
      200,
      ['Content-Type', 'text/event-stream', 'X-Accel-Buffering', 'no'],
      undefined,
    );
    const visible = eventGuard(call);
    let sentMs = Number.NEGATIVE_INFINITY;
    for await (const events of batches) {
      if (services.isClosing()) break;
      const Records = (await visible(events)).map(minioRecord);
      if (Records.length === 0 && clock.nowMs() - sentMs < services.settings.heartbeatMs) continue;
      // MinIO's clients take a line without records for a sign of life.
      const lines = Records.map((record) => JSON.stringify({ Records: [record] }));
      await exchange.write(Buffer.from(`${lines.join('\n') || '{"Records":null}'}\n`));
      sentMs = clock.nowMs();
    }
    await exchange.end();
  } finally {
    services.listeners.release();
  }
  return undefined;
}
