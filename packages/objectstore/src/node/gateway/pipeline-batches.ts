/** Sends the requests of a gateway thread to the pipelines that its own node leads. */
import { type Runtime, StateMachineException } from 'kontiki';
import { StoreError } from '../../model/errors.js';
import { splitFrame } from '../../proto/datanode-request.js';
import type { Channel } from '../../rpc/channel.js';
import type { LocalReply } from '../../rpc/datanode/write-target.js';
import type { LentFrames } from './lent-frames.js';
import type { DatanodeApi } from './protocol.js';
import { type RequestBatch, RequestBatches } from './request-batches.js';

/** After this node has said that it does not lead a pipeline, it is not asked for this long. */
const FOLLOWER_MS = 1000;

export interface PipelineBatchesOptions {
  readonly channel: Pick<Channel<unknown, Pick<DatanodeApi, 'submit'>>, 'call' | 'flush'>;
  readonly frames: Pick<LentFrames, 'frameOf'>;
  readonly runtime: Pick<Runtime, 'timers'>;
}

export class PipelineBatches {
  readonly #options: PipelineBatchesOptions;
  readonly #batches: RequestBatches<string, LocalReply>;
  readonly #followed = new Set<string>();

  constructor(options: PipelineBatchesOptions) {
    this.#options = options;
    this.#batches = new RequestBatches(options, (batch, group) => this.#send(batch, group));
  }

  /** See `WriteTarget.submit`. */
  submit(group: string, message: Uint8Array): Promise<LocalReply> | undefined {
    if (this.#followed.has(group)) return undefined;
    const { data } = splitFrame(message);
    return this.#batches.add(group, message.subarray(0, message.length - data.length), data);
  }

  #send({ parts, ends, dataCrcs, writers }: RequestBatch<LocalReply>, group: string): void {
    const { channel, frames } = this.#options;
    const { attached, loanId } = frames.frameOf(parts);
    channel.call('submit', { group, attached, loanId, ends, dataCrcs }).then(
      ({ attached: responses, outcomes }) => {
        let start = 0;
        for (const [n, { resolve, reject }] of writers.entries()) {
          const outcome = outcomes[n] ?? this.#follow(group);
          if (typeof outcome === 'string') reject(new StoreError('Unavailable', outcome));
          else if (typeof outcome === 'number') {
            resolve({ message: responses.subarray(start, outcome) });
            start = outcome;
          } else resolve({ exception: new StateMachineException(undefined, ...outcome) });
        }
      },
      (error) => {
        for (const { reject } of writers) reject(error);
      },
    );
  }

  /** Stops asking this node for a while, and returns the reason. */
  #follow(group: string): string {
    if (!this.#followed.has(group)) {
      this.#followed.add(group);
      this.#options.runtime.timers.schedule(FOLLOWER_MS, () => this.#followed.delete(group), true);
    }
    return 'this node does not lead the pipeline';
  }
}
