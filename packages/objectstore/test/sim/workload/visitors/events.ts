/** The receivers of the events of the model's buckets. */
import type { SimProcess } from 'kontiki/internal/simulator';
import { sleep } from '#src/common/time.js';
import { isStoreError } from '#src/model/errors.js';
import type { PostJson } from '#src/om/index.js';
import { EventQueues, eventOfMessage, type ReceivedEvent } from '../../model/events.js';
import type { Run } from '../../run.js';
import type { Machine } from '../../world/machine.js';
import { connect } from '../client.js';

const LOST_PERCENT = 1;

/** The webhook of the model's buckets. Until the faults end, it loses a few messages. */
export function modelWebhookOf(run: Run, process: SimProcess, sender: Machine): PostJson {
  const isLost = (): boolean => !run.isHealing && process.random.chance(LOST_PERCENT);
  return async ({ body }, signal) => {
    await sleep(process, 1 + process.random.below(10), signal);
    if (isLost()) throw new Error('the request is lost');
    // A clone that runs has a history of its own.
    if (sender.isClone) return;
    run.guard(() => {
      const problem = run.replies.webhook.receive(eventOfMessage(body));
      if (problem) run.replies.fail(`the webhook gets ${problem}`);
    });
    run.reach('model: event');
    if (isLost()) throw new Error('the reply is lost');
  };
}

/** Resolves once it listens. The bucket must not change until then. */
export async function listenTo(run: Run, bucket: string, prefix: string): Promise<void> {
  const { replies } = run;
  const client = await connect(run, 'listener');
  if (client === undefined) return;
  const events = await client.store.watch(bucket, { prefix });
  const queues = new EventQueues();
  replies.listener = {
    queues,
    wants: (one) => one.bucket === bucket && one.key.startsWith(prefix),
  };
  const follow = async (): Promise<void> => {
    for await (const event of events) {
      const problem = queues.receive({ ...event, ruleId: undefined } as ReceivedEvent);
      if (problem) replies.fail(`a listener gets ${problem}`);
      run.reach('model: event of a listener');
    }
  };
  // A listener may lose its connection in a fault, but must then be told so.
  const onError = (error: unknown): void => {
    if (run.isCalm || !isStoreError(error)) throw error;
    replies.listener = undefined;
  };
  run.spawn(follow().catch(onError));
  run.spawn(run.until(() => !replies.isActive, Infinity).then(() => client.kill()));
}
