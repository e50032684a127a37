/** Queues an event in the log entry of its change (spec: O-33, O-33a). */

import { numberKey, textKey } from '../../db/keys.js';
import { levelOf } from '../../db/levels.js';
import { loadMany } from '../../db/load-many.js';
import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { type BucketEvent, type EventName, isWantedByRule } from '../../model/events.js';
import type { Pairs } from '../../model/namespace.js';
import { STORE_ID } from './buckets.js';
import { nextId } from './counters.js';
import { etagOf } from './key-rows.js';
import { bucketNamedBy } from './rule-links.js';
import { SITE_ROLE } from './site-tables.js';
import {
  ACCESS_KEYS,
  type Bucket,
  EVENTS,
  type EventRow,
  FEED,
  FEED_STATE,
  type KeyRow,
  pairKey,
  QUEUES,
  type QueueRow,
  WEBHOOKS,
  type WebhookRow,
} from './tables.js';
import { versionIdOf } from './versions.js';

/** How far a listener may fall behind. */
export const FEED_EVENTS = 10_000;

/** Bounds the feed, the backlogs and their pages. Over S3, metadata has at most 2 KiB. */
const MAX_EVENT_PAIRS_CHARACTERS = 4096;

export interface Change {
  readonly name: EventName;
  readonly key: string;
  readonly row: KeyRow;
  /** `owner` names the user of a caller without an access key. */
  readonly by: { readonly [Name in 'accessKeyId' | 'sourceIp' | 'owner']?: string | undefined };
  readonly timeMs: number;
}

export function queueOf(reader: Pick<Reader, 'get'>, id: number): QueueRow {
  return reader.get(QUEUES, numberKey(id)) ?? { length: 0, dropped: 0 };
}

export function noteChange(tx: Transaction, bucket: Bucket, change: Change): void {
  const rules = bucket.notifications?.filter(
    (rule) => tx.get(SITE_ROLE, '') !== 'detached' && isWantedByRule(rule, change, levelOf(tx)),
  );
  const feed = tx.get(FEED_STATE, '');
  const isWatched = feed?.watches.some(
    ([id, untilMs]) => (id === bucket.id || id === STORE_ID) && change.timeMs < untilMs,
  );
  if (!rules?.length && !isWatched) return;
  const event = eventOf(tx, bucket, change);
  const served = new Set<string>();
  for (const rule of rules ?? []) {
    const { webhook: name, id: ruleId, target } = rule;
    const named = bucketNamedBy(tx, bucket, rule);
    const receiver = `${named.id} ${name}`;
    const webhook = served.has(receiver) ? undefined : tx.get(WEBHOOKS, textKey(name));
    served.add(receiver);
    if (webhook === undefined) continue;
    // A queue is keyed by sequence, and may get the same change under the bucket's own name too.
    const ofLink = named !== bucket && {
      volume: named.volume,
      bucket: named.name,
      sequence: nextId(tx),
    };
    const hasMinioArn = levelOf(tx) >= 3 && target?.[1].startsWith('arn:minio:');
    enqueue(tx, webhook, {
      event: { ...event, ...ofLink },
      ruleId,
      ...(hasMinioArn && { hasMinioArn }),
    });
  }
  if (feed === undefined || !isWatched) return;
  tx.put(FEED, numberKey(feed.end), { bucketId: bucket.id, event });
  if (feed.end >= FEED_EVENTS) tx.delete(FEED, numberKey(feed.end - FEED_EVENTS));
  tx.put(FEED_STATE, '', { ...feed, end: feed.end + 1 });
}

function enqueue(tx: Transaction, webhook: WebhookRow, row: EventRow): void {
  const { event } = row;
  const { id, name, maxBacklog } = webhook;
  const { length, dropped } = queueOf(tx, id);
  if (length < maxBacklog) {
    tx.put(EVENTS, pairKey(id, event.sequence), row);
    tx.put(QUEUES, numberKey(id), { length: length + 1, dropped });
  } else if (webhook.dropsWhenFull || event.name.startsWith('ObjectAccessed')) {
    tx.put(QUEUES, numberKey(id), { length, dropped: dropped + 1 });
  } else {
    throw new StoreError(
      'LimitExceeded',
      `${maxBacklog} events wait for the webhook ${name}, and this change would lose its own: ` +
        'try again when the webhook answers',
      { details: { s3Code: 'SlowDown' } },
    );
  }
}

/** Takes those of the events out of a webhook's queue that are still in it, and counts them. */
export async function dequeue(
  tx: Transaction,
  id: number,
  sequences: readonly number[],
  why: 'delivered' | 'dropped',
): Promise<number> {
  const keys = [...new Set(sequences)].map((one) => pairKey(id, one));
  const rows = await loadMany(tx, EVENTS, keys);
  const queued = keys.filter((_, n) => rows[n] !== undefined);
  for (const key of queued) tx.delete(EVENTS, key);
  const { length, dropped } = queueOf(tx, id);
  tx.put(QUEUES, numberKey(id), {
    length: length - queued.length,
    dropped: dropped + (why === 'dropped' ? queued.length : 0),
  });
  return queued.length;
}

function eventOf(tx: Transaction, bucket: Bucket, change: Change): BucketEvent {
  const { name, key, row, by, timeMs } = change;
  const caller = by.accessKeyId === undefined ? undefined : tx.get(ACCESS_KEYS, by.accessKeyId);
  const contentType = row.attrs?.headers?.find(([header]) => header === 'content-type')?.[1];
  const isRemoval = /^(ObjectRemoved|LifecycleExpiration)/.test(name);
  return {
    name,
    timeMs,
    sequence: nextId(tx),
    volume: bucket.volume,
    bucket: bucket.name,
    bucketOwner: bucket.owner,
    key: row.kind === 'directory' ? `${key}/` : key,
    user: caller?.user ?? by.owner ?? bucket.owner,
    ...(by.sourceIp !== undefined && { sourceIp: by.sourceIp }),
    ...(bucket.versioning && { versionId: versionIdOf(row) }),
    ...(!isRemoval && { size: row.size, etag: etagOf(row), ...(contentType && { contentType }) }),
    ...(!isRemoval && levelOf(tx) >= 3 && attributesOf(row)),
  };
}

function attributesOf({ attrs }: KeyRow): Pick<BucketEvent, 'headers' | 'metadata'> {
  const isShown = (pairs: Pairs): boolean =>
    pairs.length > 0 && pairs.flat().join('').length <= MAX_EVENT_PAIRS_CHARACTERS;
  const headers = attrs?.headers?.filter(([name]) => name !== 'content-type') ?? [];
  const metadata = attrs?.metadata ?? [];
  return { ...(isShown(headers) && { headers }), ...(isShown(metadata) && { metadata }) };
}
