/** A webhook or a listener gets every event that it asks for, in order for each key (O-33). */
import type { BucketEvent } from './change.js';

export const WEBHOOK = { name: 'model', url: 'http://model.invalid/' };

export type ReceivedEvent = BucketEvent & { readonly sequence: number };

function textOf(event: BucketEvent): string {
  const { bucket, key, name, ruleId, user, timeMs, versionId, size } = event;
  const isDescribed = ruleId === 'Config' && size !== undefined;
  const contentType = event.contentType ?? (isDescribed ? 'binary/octet-stream' : undefined);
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

export function eventOfMessage(message: string): ReceivedEvent {
  const [{ eventName, eventTime, userIdentity, s3 }] = JSON.parse(message).Records;
  return {
    ...s3.object,
    bucket: s3.bucket.name,
    key: decodeURIComponent(s3.object.key.replaceAll('+', ' ')),
    name: s3.configurationId === 'Config' ? eventName.slice('s3:'.length) : eventName,
    ruleId: s3.configurationId,
    user: userIdentity.principalId,
    timeMs: Date.parse(eventTime),
    etag: s3.object.eTag,
    sequence: Number.parseInt(s3.object.sequencer, 16),
  };
}

export class EventQueues {
  /** What has not arrived yet, by `BUCKET/KEY`. */
  readonly #waiting = new Map<string, string[]>();
  /** By sequence, since an event may arrive again. */
  readonly #received = new Map<number, string>();
  /** The greatest sequence so far, by `BUCKET/KEY`. */
  readonly #latest = new Map<string, number>();

  /** An event that has not arrived yet. */
  get missing(): string | undefined {
    return [...this.#waiting.values()].flat()[0];
  }

  expect(event: BucketEvent): void {
    const name = `${event.bucket}/${event.key}`;
    this.#waiting.set(name, [...(this.#waiting.get(name) ?? []), textOf(event)]);
  }

  /** Returns what is wrong with it, if anything. */
  receive(event: ReceivedEvent): string | undefined {
    const { sequence } = event;
    const name = `${event.bucket}/${event.key}`;
    const text = textOf(event);
    const earlier = this.#received.get(sequence);
    const expected = earlier ?? this.#waiting.get(name)?.shift();
    if (text !== expected) return `${text}, and the model says ${expected ?? 'no event'}`;
    if (earlier !== undefined) return undefined;
    if (sequence < (this.#latest.get(name) ?? 0)) return `${text} with a sequencer that falls`;
    this.#received.set(sequence, text);
    this.#latest.set(name, sequence);
    return undefined;
  }
}
