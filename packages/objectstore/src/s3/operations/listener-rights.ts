/** What a listener may be told. Its rights are decided again for each batch (S3-82a). */
import { decideAgain, RECHECK_MS } from '../../client/access/held-rights.js';
import type { BucketEvent } from '../../model/events.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { enforce, requestOf } from '../access.js';
import type { Call } from '../call.js';
import { S3Error } from '../errors.js';

/**
 * The function returns those of the events that the caller may see, or throws without any right.
 */
export function eventGuard(listener: Call) {
  const { services, accessKey, bucket } = listener;
  const { runtime, settings } = services;
  let checkedMs = runtime.clock.nowMs();
  return async (batch: readonly BucketEvent[]): Promise<BucketEvent[]> => {
    const events = batch.filter(({ volume }) => volume === S3_VOLUME);
    const isDue = runtime.clock.nowMs() - checkedMs >= (settings.recheckMs ?? RECHECK_MS);
    if (events.length === 0 && !isDue) return events;
    checkedMs = runtime.clock.nowMs();
    const call = { ...listener, timeMs: runtime.clock.wallTimeMs() };
    if (call.timeMs >= (accessKey?.expiresMs ?? Number.POSITIVE_INFINITY)) {
      throw new S3Error('ExpiredToken', 'These temporary credentials have expired. Get new ones.');
    }
    const action = bucket === undefined ? 'ListenNotification' : 'ListenBucketNotification';
    enforce(await decideAgain(services, accessKey, requestOf(call, action)));
    if (bucket !== undefined) return events;
    const shown = new Set<string>();
    for (const [name, owner] of new Map(events.map((one) => [one.bucket, one.bucketOwner]))) {
      const request = requestOf(call, action, { bucket: { name, owner } });
      if ((await decideAgain(services, accessKey, request)).isAllowed) shown.add(name);
    }
    return events.filter((event) => shown.has(event.bucket));
  };
}
