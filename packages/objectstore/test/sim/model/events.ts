/** The webhook of the model's buckets gets every event, and those of one key in order (O-33). */
import type { BucketEvent } from './change.js';

export const WEBHOOK = { name: 'model', url: 'http://model.invalid/' };

function textOf(event: BucketEvent): string {
  const { bucket, key, name, ruleId, user, timeMs, versionId, size, contentType } = event;
  // The ETag of a directory is opaque.
  const etag = key.endsWith('/') ? undefined : event.etag;
  return JSON.stringify([
    bucket,
    key,
    name,
    ruleId,
    user,
    timeMs,
    versionId,
    size,
    etag,
    contentType,
  ]);
}

function eventIn(message: string): BucketEvent & { readonly sequencer: string } {
  const [{ eventName, eventTime, userIdentity, s3 }] = JSON.parse(message).Records;
  return {
    ...s3.object,
    bucket: s3.bucket.name,
    key: decodeURIComponent(s3.object.key.replaceAll('+', ' ')),
    name: eventName,
    ruleId: s3.configurationId,
    user: userIdentity.principalId,
    timeMs: Date.parse(eventTime),
    etag: s3.object.eTag,
  };
}

export class EventQueues {
  /** What has not arrived yet, by `BUCKET/KEY`. */
  readonly #waiting = new Map<string, string[]>();
  /** By sequencer, since an event may arrive again. */
  readonly #received = new Map<string, string>();
  readonly #checker: { fail(message: string): void };

  constructor(checker: { fail(message: string): void }) {
    this.#checker = checker;
  }

  /** An event that has not arrived yet. */
  get missing(): string | undefined {
    return [...this.#waiting.values()].flat()[0];
  }

  expect(events: readonly BucketEvent[]): void {
    for (const event of events) {
      const name = `${event.bucket}/${event.key}`;
      this.#waiting.set(name, [...(this.#waiting.get(name) ?? []), textOf(event)]);
    }
  }

  receive(message: string): void {
    const event = eventIn(message);
    const text = textOf(event);
    const expected =
      this.#received.get(event.sequencer) ??
      this.#waiting.get(`${event.bucket}/${event.key}`)?.shift();
    this.#received.set(event.sequencer, text);
    if (text === expected) return;
    this.#checker.fail(`the webhook gets ${text}, and the model says ${expected ?? 'no event'}`);
  }
}
