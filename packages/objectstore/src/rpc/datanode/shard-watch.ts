import type { Runtime } from 'kontiki';
import { within } from '../../common/time.js';
import type { NodeRef } from '../../model/blocks.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { SlowNodes } from './slow-nodes.js';

/** How a coded write deals with a slow node. */
export interface SlowShardPolicy {
  /** The write notes here how long each node takes. */
  readonly slowNodes: SlowNodes;
  /** The write fails when a node is slow, because the writer can take a block elsewhere. */
  readonly mayLeave: boolean;
}

const CHECK_EVERY_MS = 1000;

/** Whether a coded write has failed only because one of its nodes is slow. */
export const isSlowShard = (error: unknown): boolean =>
  isStoreError(error) && error.details['isSlow'] === true;

/**
 * Times the requests of one coded write. A write needs all its pieces, so the only way around a
 * slow node is to give the block up (spec: O-173).
 */
export class ShardWatch {
  readonly #policy: SlowShardPolicy;
  readonly #remote: readonly NodeRef[];
  readonly #runtime: Pick<Runtime, 'timers'>;

  /** `remote` are the holders of the shards that are not in this process. */
  constructor(
    policy: SlowShardPolicy,
    remote: readonly NodeRef[],
    runtime: Pick<Runtime, 'timers'>,
  ) {
    this.#policy = policy;
    this.#remote = remote;
    this.#runtime = runtime;
  }

  /** Throws if the block should be given up, because one of these nodes is slow. */
  check(nodes: readonly NodeRef[] = this.#remote): void {
    const { slowNodes, mayLeave } = this.#policy;
    const slow = mayLeave ? nodes.find(({ id }) => slowNodes.has(id)) : undefined;
    if (slow === undefined) return;
    const text = `the datanode at ${slow.address} is much slower than the others`;
    throw new StoreError('Unavailable', text, { details: { isSlow: true } });
  }

  /** Waits for the reply to a request, but throws as `check` does while the reply is overdue. */
  async time(node: NodeRef, bytes: number, reply: Promise<unknown>): Promise<void> {
    const { slowNodes } = this.#policy;
    const replied = reply.then(() => true);
    if (!this.#remote.includes(node)) return void (await replied);
    const beganAtMs = slowNodes.begin(node.id);
    while (!(await within(this.#runtime, CHECK_EVERY_MS, replied))) {
      // Before its own request has lagged, the trial of a slow node must not give up.
      if (slowNodes.waited(node.id, beganAtMs, bytes)) this.check([node]);
    }
    slowNodes.ended(node.id, beganAtMs, bytes);
  }
}
