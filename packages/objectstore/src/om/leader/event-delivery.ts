/** Sends the queued events to their webhooks: at least once, and in order for each key. */

import type { Logger, Runtime } from 'kontiki';
import { loopSize } from '../../common/loop-size.js';
import { sleep } from '../../common/time.js';
import { numberKey } from '../../db/keys.js';
import { messageOf } from '../../model/errors.js';
import { eventMessage } from '../../model/event-records.js';
import type { Page } from '../../rpc/api/om-api.js';
import type { WaitingEvent } from '../../rpc/api/protection-api.js';
import { requireWebhook } from '../methods/events.js';
import { queueOf } from '../state/events.js';
import type { Keyring } from '../state/keyring.js';
import { MAX_WEBHOOKS } from '../state/limits.js';
import { EVENTS, type EventRow, pairKey, WEBHOOKS, type WebhookRow } from '../state/tables.js';
import { type Attempt, EventSchedule } from './event-schedule.js';
import type { Maintenance } from './maintenance.js';

/** Sends a POST, and rejects unless it is answered with 2xx in time. */
export type PostJson = (
  request: { readonly url: string; readonly authorization?: string; readonly body: string },
  signal: AbortSignal,
) => Promise<void>;

export interface EventDeliveryDependencies {
  readonly keyring: Pick<Keyring, 'unseal'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly postJson: PostJson;
}

type Work = Pick<Maintenance, 'read' | 'om' | 'signal'>;

const TICK_MS = 100;
/** Bounds what one tick reads and sends, and so the log entry that confirms it. */
const EVENTS_PER_TICK = loopSize(1000, 3);
/** About 30 MB. When the keys that fail have this many events, the later events wait too. */
const MAX_SCHEDULED_EVENTS = 100_000;
const WARN_EVERY_MS = 60_000;

/** Runs a sender for each webhook, so that a dead one delays no other. */
export class EventDelivery {
  readonly #work: Work;
  readonly #deps: EventDeliveryDependencies;
  /** By the id of the webhook. */
  readonly #senders = new Map<number, { schedule: EventSchedule; ended: Promise<unknown> }>();

  constructor(work: Work, dependencies: EventDeliveryDependencies) {
    this.#work = work;
    this.#deps = dependencies;
  }

  /** Starts the senders that are missing. */
  async maintain(): Promise<void> {
    const rows = await this.#work.read((reader) => reader.scan(WEBHOOKS).take(MAX_WEBHOOKS));
    for (const [, webhook] of rows.filter(([, { id }]) => !this.#senders.has(id))) {
      const sender = new Sender(webhook, this.#work, this.#deps);
      const ended = sender.run().finally(() => this.#senders.delete(webhook.id));
      this.#senders.set(webhook.id, { schedule: sender.schedule, ended });
    }
  }

  /** A page of a webhook's queue. Only the leader knows which keys fail. */
  async list(args: { name: string; after: number; limit: number }): Promise<Page<WaitingEvent>> {
    const { name, after, limit } = args;
    const { id } = this.#work.read((reader) => requireWebhook(reader, name));
    const rows = await eventsAfter(this.#work, id, after, limit + 1);
    const schedule = this.#senders.get(id)?.schedule;
    const items = rows.slice(0, limit).map(({ event }) => {
      const { headers: _headers, metadata: _metadata, ...shown } = event;
      const failure = schedule?.failureOf(event);
      return { ...shown, ...(failure && { failure }) };
    });
    return { items, isTruncated: rows.length > limit };
  }

  /** Resolves when the leadership has ended, and with it every sender. */
  async ended(): Promise<void> {
    await Promise.all([...this.#senders.values()].map(({ ended }) => ended));
  }
}

async function eventsAfter({ read }: Work, id: number, sequence: number, limit: number) {
  const range = { prefix: numberKey(id), from: pairKey(id, sequence + 1) };
  const entries = await read((reader) => reader.scan(EVENTS, range).take(limit));
  return entries.map(([, row]) => row);
}

/** Serves one webhook until it is removed or the leadership ends. */
class Sender {
  readonly schedule = new EventSchedule();
  readonly #name: string;
  readonly #id: number;
  readonly #work: Work;
  readonly #deps: EventDeliveryDependencies;
  readonly #posts = new Set<Promise<void>>();
  /** The events that the webhook has taken, and that are still in its queue. */
  readonly #delivered: number[] = [];
  /** The sequence of the last event that was scheduled. */
  #lastRead = 0;
  /** The attempts that may still begin in this tick. */
  #permits = 0;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #isReportedFailing = false;

  constructor({ name, id }: WebhookRow, work: Work, dependencies: EventDeliveryDependencies) {
    this.#name = name;
    this.#id = id;
    this.#work = work;
    this.#deps = dependencies;
  }

  /** Never rejects. */
  async run(): Promise<void> {
    const { signal } = this.#work;
    while (!signal.aborted) {
      try {
        if (this.#webhook() === undefined) break;
        await this.#tick();
      } catch (error) {
        this.#warn(`the events of the webhook ${this.#name} wait: ${messageOf(error)}`);
      }
      // It rejects only when the signal aborts.
      await sleep(this.#deps.runtime, TICK_MS, signal).catch(() => undefined);
    }
    this.#permits = 0;
    await Promise.all(this.#posts);
  }

  #webhook(): WebhookRow | undefined {
    const row = this.#work.read((reader) => reader.get(WEBHOOKS, this.#name));
    return row?.id === this.#id ? row : undefined;
  }

  async #tick(): Promise<void> {
    const { schedule } = this;
    const sequences = [...this.#delivered];
    if (sequences.length > 0) {
      await this.#work.om.call('forgetEvents', { name: this.#name, id: this.#id, sequences });
      this.#delivered.splice(0, sequences.length);
    }
    const isEmpty = this.#work.read((reader) => queueOf(reader, this.#id)).length === 0;
    const capacity = Math.min(
      EVENTS_PER_TICK - schedule.freshKeys,
      MAX_SCHEDULED_EVENTS - schedule.size,
    );
    if (!isEmpty && capacity > 0) {
      for (const { event } of await eventsAfter(this.#work, this.#id, this.#lastRead, capacity)) {
        schedule.add(event);
        this.#lastRead = event.sequence;
      }
    }
    if (this.#isReportedFailing && schedule.failingKeys === 0) {
      this.#deps.logger.log('info', `the webhook ${this.#name} takes all events again`);
      this.#isReportedFailing = false;
    }
    this.#permits = EVENTS_PER_TICK;
    this.#startPosts();
  }

  #startPosts(): void {
    while (this.#permits > 0 && !this.#work.signal.aborted) {
      const attempt = this.schedule.next(this.#deps.runtime.clock.nowMs());
      if (attempt === undefined) return;
      this.#permits--;
      const post = this.#attempt(attempt).then(() => {
        this.#posts.delete(post);
        this.#startPosts();
      });
      this.#posts.add(post);
    }
  }

  /** Never rejects. */
  async #attempt(attempt: Attempt): Promise<void> {
    const { sequence } = attempt;
    try {
      const row = await this.#work.read((reader) =>
        reader.load(EVENTS, pairKey(this.#id, sequence)),
      );
      const webhook = this.#webhook();
      // An operator may have dropped it since it was scheduled.
      if (webhook !== undefined && row !== undefined) {
        await this.#post(webhook, row);
        this.#delivered.push(sequence);
      }
      attempt.finish();
    } catch (error) {
      const reason = messageOf(error);
      attempt.fail(reason, this.#deps.runtime.clock.nowMs());
      const next = `\`kontiki-objectstore webhook backlog ${this.#name}\` shows what waits`;
      this.#warn(`the webhook ${this.#name} does not take an event: ${reason}. ${next}`);
    }
  }

  #post(webhook: WebhookRow, { event, ruleId, hasMinioArn }: EventRow): Promise<void> {
    const { url, format } = webhook;
    const isMinio = format === 'minio' || (format === 'by-arn' && hasMinioArn);
    const body = JSON.stringify(eventMessage(event, isMinio ? 'minio' : 'amazon', ruleId));
    return this.#deps.postJson({ url, body, ...this.#authorizationOf(webhook) }, this.#work.signal);
  }

  #authorizationOf({ token: plain, sealedToken }: WebhookRow): { authorization?: string } {
    const { keyring } = this.#deps;
    const token = sealedToken
      ? this.#work.read((rows) => keyring.unseal(rows, 'token', sealedToken))
      : plain;
    return token === undefined
      ? {}
      : { authorization: /\s/.test(token) ? token : `Bearer ${token}` };
  }

  /** Warns once while something fails, and at most once a minute. */
  #warn(text: string): void {
    const nowMs = this.#deps.runtime.clock.nowMs();
    const isKnown = this.#isReportedFailing || nowMs - this.#warnedMs < WARN_EVERY_MS;
    if (isKnown || this.#work.signal.aborted) return;
    this.#deps.logger.log('warn', text);
    this.#isReportedFailing = true;
    this.#warnedMs = nowMs;
  }
}
