import type { SimProcess } from 'kontiki/internal/simulator';
import { sleep } from '#src/common/time.js';
import type { PostJson } from '#src/om/index.js';
import type { Run } from '../../run.js';

const LOST_PERCENT = 1;

/** The webhook of the model's buckets. Until the faults end, it loses a few messages. */
export function modelWebhookOf(run: Run, process: SimProcess): PostJson {
  const isLost = (): boolean => !run.isHealing && process.random.chance(LOST_PERCENT);
  return async ({ body }, signal) => {
    await sleep(process, 1 + process.random.below(10), signal);
    if (isLost()) throw new Error('the request is lost');
    run.guard(() => run.replies.events.receive(body));
    run.reach('model: event');
    if (isLost()) throw new Error('the reply is lost');
  };
}
