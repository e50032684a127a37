/** Sends the queued events to their webhooks: at least once, and in order for each key. */
import type { Logger, Runtime } from 'kontiki';
import { sleep } from '../../common/time.js';
import { numberKey } from '../../db/keys.js';
import { messageOf } from '../../model/errors.js';
import { eventMessage } from '../../model/events.js';
import { queueOf } from '../state/events.js';
import type { Keyring } from '../state/keyring.js';
import { MAX_WEBHOOKS } from '../state/limits.js';
import { EVENTS, type EventRow, WEBHOOKS, type WebhookRow } from '../state/tables.js';
import type { Maintenance } from './maintenance.js';

/** Sends a POST, and rejects unless it is answered with 2xx in time. */
export type PostJson = (
  request: { readonly url: string; readonly authorization?: string; readonly body: string },
  signal: AbortSignal,
) => Promise<void>;

export interface EventDeliveryDependencies {
  readonly keyring: Keyring;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly postJson: PostJson;
}

const POLL_MS = 100;
const EVENTS_PER_ROUND = 256;
const PARALLEL_POSTS = 8;
const MAX_PAUSE_MS = 30_000;

/** Runs a sender for each webhook, so that a dead one delays no other. */
export class EventDelivery {
  readonly #work: Maintenance;
  readonly #deps: EventDeliveryDependencies;
  readonly #senders = new Map<string, Promise<void>>();

  constructor(work: Maintenance, dependencies: EventDeliveryDependencies) {
    this.#work = work;
    this.#deps = dependencies;
  }

  /** Starts the senders that are missing. */
  async maintain(): Promise<void> {
    const rows = await this.#work.read((reader) => reader.scan(WEBHOOKS).take(MAX_WEBHOOKS));
    for (const [name] of rows.filter(([one]) => !this.#senders.has(one))) {
      this.#senders.set(
        name,
        this.#send(name).finally(() => this.#senders.delete(name)),
      );
    }
  }

  /** Resolves when the leadership has ended, and with it every sender. */
  async ended(): Promise<void> {
    await Promise.all(this.#senders.values());
  }

  /** Never rejects. */
  async #send(name: string): Promise<void> {
    const { read, signal } = this.#work;
    const { runtime, logger } = this.#deps;
    for (let failures = 0; !signal.aborted; ) {
      let pauseMs = POLL_MS;
      try {
        const webhook = read((reader) => reader.get(WEBHOOKS, name));
        if (webhook === undefined) return;
        if (await this.#round(webhook)) pauseMs = 0;
        if (failures > 0) logger.log('info', `the webhook ${name} takes events again`);
        failures = 0;
      } catch (error) {
        const text = `the webhook ${name} fails, and its events wait: ${messageOf(error)}`;
        if (failures === 0 && !signal.aborted) logger.log('warn', text);
        pauseMs = Math.min(MAX_PAUSE_MS, 250 * 2 ** failures++);
      }
      // It rejects only when the signal aborts.
      if (pauseMs > 0) await sleep(runtime, pauseMs, signal).catch(() => undefined);
    }
  }

  /** Resolves to false if no event waits. After a failure, a key's later events are held back. */
  async #round(webhook: WebhookRow): Promise<boolean> {
    const { read, om, signal } = this.#work;
    const { id, url } = webhook;
    if (read((reader) => queueOf(reader, id)).length === 0) return false;
    const range = { prefix: numberKey(id) };
    const byKey = new Map<string, EventRow[]>();
    for (const [, row] of await read((reader) =>
      reader.scan(EVENTS, range).take(EVENTS_PER_ROUND),
    )) {
      const name = `${row.event.volume}/${row.event.bucket}/${row.event.key}`;
      byKey.set(name, [...(byKey.get(name) ?? []), row]);
    }
    const authorization = this.#authorizationOf(webhook);
    const waiting = [...byKey.values()];
    const sequences = [] as number[];
    const errors = [] as unknown[];
    const sendKey = async (rows: readonly EventRow[]): Promise<void> => {
      for (const { event, ruleId } of rows) {
        const body = JSON.stringify(eventMessage(event, ruleId));
        await this.#deps.postJson({ url, body, ...authorization }, signal);
        sequences.push(event.sequence);
      }
    };
    const sendKeys = async (): Promise<void> => {
      // A webhook that refuses a few events still gets the others. A dead one is not asked for all.
      for (
        let rows = waiting.shift();
        rows && errors.length < 2 * PARALLEL_POSTS;
        rows = waiting.shift()
      ) {
        await sendKey(rows).catch((error) => errors.push(error));
      }
    };
    await Promise.all(Array.from({ length: PARALLEL_POSTS }, sendKeys));
    if (sequences.length === 0) throw errors[0];
    await om.call('forgetEvents', { name: webhook.name, id, sequences });
    return true;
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
}
