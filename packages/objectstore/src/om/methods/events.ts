/** Webhooks, and the feed of events that listeners read. */

import * as v from 'valibot';
import { loopSize } from '../../common/loop-size.js';
import { numberKey, textKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { type BucketEvent, WEBHOOK_FORMATS } from '../../model/events.js';
import type { BucketRef } from '../../rpc/api/om-api.js';
import type { WebhookStatus } from '../../rpc/api/protection-api.js';
import { count } from '../../rpc/control/parse.js';
import { requireBucket, STORE_ID } from '../state/buckets.js';
import { addGarbage } from '../state/content.js';
import { nextId } from '../state/counters.js';
import { dequeue, FEED_EVENTS, noteChange, queueOf } from '../state/events.js';
import { withVersion } from '../state/key-writes.js';
import type { Keyring } from '../state/keyring.js';
import { MAX_PAGE_ITEMS, MAX_WATCHED_BUCKETS, MAX_WEBHOOKS, quoted } from '../state/limits.js';
import { EVENTS, FEED, FEED_STATE, QUEUES, WEBHOOKS } from '../state/tables.js';
import { fields, type SomeCommands, type SomeQueries } from './method-types.js';
import {
  between,
  bucketRef,
  flag,
  listOf,
  name,
  text,
  versionRef,
  webhookName,
} from './schemas.js';

const DEFAULT_MAX_BACKLOG = 1_000_000;
const WATCH_MS = 120_000;
const EVENTS_PER_READ = loopSize(500, 2);
const EVENTS_PER_DROP = 10_000;

const isWebhookUrl = (url: string): boolean =>
  /^https?:\/\/[^\s@/]+(\/\S*)?$/i.test(url) && URL.canParse(url);

const webhook = v.object({
  name: webhookName,
  url: v.pipe(text(2048), v.check(isWebhookUrl, 'expected an http or https URL without a user')),
  token: v.optional(
    v.pipe(
      text(4096),
      v.check((token) => /^[!-~][ -~]*$/.test(token), 'expected one line of ASCII'),
    ),
  ),
  maxBacklog: v.optional(between(1, 100_000_000)),
  dropsWhenFull: flag,
  format: v.optional(v.picklist(WEBHOOK_FORMATS)),
});

export const parseEventPage = fields<{ name: string; after: number; limit: number }>({
  name,
  after: count,
  limit: between(1, MAX_PAGE_ITEMS),
});

export function eventCommands(
  keyring: Keyring,
): SomeCommands<'putWebhook' | 'removeWebhook' | 'dropEvents' | 'noteAccess' | 'watchEvents'> {
  return {
    putWebhook: {
      since: ({ webhook, keepsToken }) => (webhook.format === undefined && !keepsToken ? 2 : 3),
      parse: fields({ webhook, keepsToken: flag }),
      conceal({ webhook: { token, ...rest }, ...others }, rows) {
        const isSealed = token !== undefined && keyring.canSeal(rows);
        const kept = isSealed ? { sealedToken: keyring.seal(rows, 'token', token) } : { token };
        return { ...others, webhook: { ...rest, ...kept } };
      },
      async apply(tx, { webhook, keepsToken }, { level }) {
        const { maxBacklog = DEFAULT_MAX_BACKLOG, ...given } = webhook;
        const known = tx.get(WEBHOOKS, given.name);
        if (!known && (await tx.scan(WEBHOOKS).take(MAX_WEBHOOKS)).length === MAX_WEBHOOKS) {
          throw new StoreError('LimitExceeded', `there are ${MAX_WEBHOOKS} webhooks: remove one`);
        }
        const { token, sealedToken } = (keepsToken && known) || {};
        const kept = sealedToken ? { sealedToken } : token && { token };
        const row = { ...given, ...kept, id: known?.id ?? nextId(tx), maxBacklog };
        // One from before level 3 has none, and its receiver expects Amazon's records.
        const format = given.format ?? (known || level < 3 ? known?.format : 'by-arn');
        tx.put(WEBHOOKS, given.name, { ...row, ...(format && { format }) });
        return {};
      },
    },
    removeWebhook: {
      since: 2,
      parse: fields({ name, dropsBacklog: flag }),
      apply(tx, { name, dropsBacklog }) {
        const { id } = requireWebhook(tx, name);
        const { length } = queueOf(tx, id);
        if (length > 0 && !dropsBacklog) {
          const message = `${length} events wait for ${name}: wait too, or drop them with --yes`;
          throw new StoreError('PreconditionFailed', message);
        }
        tx.delete(WEBHOOKS, name);
        tx.delete(QUEUES, numberKey(id));
        if (length > 0) addGarbage(tx, id, 'events');
        return { dropped: length };
      },
    },
    dropEvents: {
      since: 3,
      parse: fields({ name, sequences: listOf(count, EVENTS_PER_DROP) }),
      apply: async (tx, { name, sequences }) => ({
        dropped: await dequeue(tx, requireWebhook(tx, name).id, sequences, 'dropped'),
      }),
    },
    ...listenerCommands,
  };
}

const listenerCommands: SomeCommands<'noteAccess' | 'watchEvents'> = {
  noteAccess: {
    since: 2,
    parse: fields({ ...versionRef, method: v.picklist(['Get', 'Head']) }),
    apply: (tx, args, { timeMs }) =>
      withVersion(tx, requireBucket(tx, args), args, ({ bucket, key }, row) => {
        const by = { ...args, owner: 'anonymous' };
        noteChange(tx, bucket, { name: `ObjectAccessed:${args.method}`, key, row, by, timeMs });
        return {};
      }),
  },
  watchEvents: {
    since: 2,
    parse: fields({ ...bucketRef, volume: v.optional(name), bucket: v.optional(name) }),
    apply(tx, args, { timeMs }) {
      const { volume, bucket } = args;
      const isForAll = volume === undefined || bucket === undefined;
      const bucketId = isForAll ? STORE_ID : requireBucket(tx, args as BucketRef).id;
      const { end = 0, watches = [] } = tx.get(FEED_STATE, '') ?? {};
      const others = watches.filter(([id, untilMs]) => id !== bucketId && untilMs > timeMs);
      if (others.length >= MAX_WATCHED_BUCKETS) {
        const message = `${MAX_WATCHED_BUCKETS} buckets have listeners: use a webhook`;
        throw new StoreError('LimitExceeded', message);
      }
      tx.put(FEED_STATE, '', { end, watches: [...others, [bucketId, timeMs + WATCH_MS]] });
      return { bucketId, end, validMs: WATCH_MS };
    },
  },
};

export const eventQueries: SomeQueries<'listWebhooks' | 'readEvents'> = {
  listWebhooks: {
    parse: fields({}),
    async run(reader) {
      const items: WebhookStatus[] = [];
      for (const [, row] of await reader.scan(WEBHOOKS).take(MAX_WEBHOOKS)) {
        const { id, token, sealedToken, ...shown } = row;
        const { length: backlog, dropped } = queueOf(reader, id);
        const oldest = backlog > 0 && (await reader.scan(EVENTS, { prefix: numberKey(id) }).next());
        items.push({
          ...shown,
          ...((token ?? sealedToken) !== undefined && { hasToken: true }),
          format: row.format ?? 'amazon',
          backlog,
          dropped,
          ...(oldest && { oldestMs: oldest[1].event.timeMs }),
        });
      }
      return { items };
    },
  },
  readEvents: {
    parse: fields({ bucketId: count, from: count }),
    async run(reader, { bucketId, from }) {
      const end = reader.get(FEED_STATE, '')?.end ?? 0;
      if (from < end - FEED_EVENTS || from > end) {
        const what = `the listener is more than ${FEED_EVENTS} events behind, and has missed some`;
        throw new StoreError('LimitExceeded', `${what}: listen again, or use a webhook`);
      }
      const next = Math.min(end, from + EVENTS_PER_READ);
      const events: BucketEvent[] = [];
      for (let position = from; position < next; position++) {
        const row = await reader.load(FEED, numberKey(position));
        if (row && (bucketId === STORE_ID || row.bucketId === bucketId)) events.push(row.event);
      }
      return { events, next, hasMore: next < end };
    },
  },
};

export function requireWebhook(reader: Reader, name: string) {
  const row = reader.get(WEBHOOKS, textKey(name));
  if (row !== undefined) return row;
  const next = 'an administrator adds one with `kontiki-objectstore webhook add`';
  throw new StoreError('InvalidArgument', `there is no webhook ${quoted(name)}: ${next}`);
}
