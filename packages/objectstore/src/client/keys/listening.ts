/** Follows the events of a bucket through the OM's feed, and so across elections. */
import type { Runtime } from 'kontiki';
import { sleep } from '../../common/time.js';
import { StoreError } from '../../model/errors.js';
import {
  type BucketEvent,
  EVENT_NAMES,
  type EventFilter,
  isWanted,
  namesEvent,
} from '../../model/events.js';
import type { BucketRef, OmClient } from '../../rpc/api/om-api.js';

const POLL_MS = 200;

export const ALL_EVENTS: readonly string[] = EVENT_NAMES.map((name) => `s3:${name}`);

export function isEventPattern(pattern: string): boolean {
  return EVENT_NAMES.some((name) => namesEvent(pattern, name));
}

/** Resolves once it listens. Each batch has the events since the last one, and may be empty. */
export async function listen(
  { om, runtime }: { readonly om: OmClient; readonly runtime: Runtime },
  ref: Partial<BucketRef>,
  filter: EventFilter & { readonly hasWildcards?: boolean },
  signal: AbortSignal | undefined,
): Promise<AsyncGenerator<BucketEvent[], never>> {
  let watchedMs = runtime.clock.nowMs();
  const { bucketId, end, validMs } = await om.call('watchEvents', ref, { signal });
  // The feed names the real bucket, and a listener to a link knows only the link (spec: O-58c).
  const { volume, bucket } = ref;
  const name = volume !== undefined && bucket !== undefined && { volume, bucket };
  async function* follow(): AsyncGenerator<BucketEvent[], never> {
    for (let from = end; ; ) {
      const nowMs = runtime.clock.nowMs();
      if (nowMs - watchedMs > validMs / 4) {
        await om.call('watchEvents', ref, { signal });
        if (runtime.clock.nowMs() - watchedMs >= validMs) {
          const what = `the listener paused for ${validMs / 1000} s, and may have missed events`;
          throw new StoreError('LimitExceeded', `${what}: listen again, or use a webhook`);
        }
        watchedMs = nowMs;
      }
      const { events, next, hasMore } = await om.call('readEvents', { bucketId, from }, { signal });
      from = next;
      yield events
        .filter((event) => isWanted(filter, event, filter.hasWildcards))
        .map((event) => ({ ...event, ...name }));
      if (!hasMore) await sleep(runtime, POLL_MS, signal);
    }
  }
  return follow();
}
