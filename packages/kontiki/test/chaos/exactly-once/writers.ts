import { setTimeout as sleep } from 'node:timers/promises';
import type { RaftClient } from '#src/client/index.js';
import type { ProcessCluster } from '#src/testing/process/index.js';
import { encodeJson } from '../key-value-machine.js';
import { judge, sameStates } from './judge.js';
import { decodeState, type MachineState } from './machine-state.js';
import { Writer, type WriterKind } from './writer.js';

/** How records are written. */
export interface WriteLoad {
  readonly writers: readonly { readonly kind: WriterKind; readonly inFlight: number }[];
  /** The pause between a reply and the next write. */
  readonly pauseMs: number;
  /** Whether a write may fail, as it may when a disk does. */
  readonly mayFail: boolean;
}

const REPLY_TIMEOUT_MS = 60_000;
const AGREE_TIMEOUT_MS = 60_000;
const ASK_AGAIN_MS = 200;
const QUERY = encodeJson({ kind: 'ledger' });

/** The writers of one part of a run, and the check that their records are applied exactly once. */
export class Writers {
  readonly #cluster: ProcessCluster;
  readonly #clients: RaftClient[] = [];
  readonly #writers: readonly Writer[];

  /** Starts writing. `part` keeps the writers' numbers distinct from those of earlier parts. */
  constructor(cluster: ProcessCluster, load: WriteLoad, part: number) {
    this.#cluster = cluster;
    this.#writers = load.writers.map((options, i) => {
      const client = cluster.client();
      this.#clients.push(client);
      return new Writer({ ...load, ...options, writer: part * load.writers.length + i, client });
    });
    for (const writer of this.#writers) writer.start();
  }

  get acknowledged(): number {
    return this.#writers.reduce((sum, { acknowledged }) => sum + acknowledged.count, 0);
  }

  /** Waits for the last replies, and returns the writers' errors. */
  async stop(): Promise<string[]> {
    const stopped = Promise.all(this.#writers.map((writer) => writer.stop()));
    await Promise.race([stopped, sleep(REPLY_TIMEOUT_MS, undefined, { ref: false })]);
    const findings = this.#writers.flatMap(({ complaints }) => complaints);
    const unanswered = this.#writers.reduce((sum, writer) => sum + writer.unanswered, 0);
    if (unanswered > 0) findings.push(`${unanswered} writes never got a reply`);
    await Promise.all(this.#clients.map((client) => client.close()));
    return findings;
  }

  /** Every acknowledged write is on every server, none twice, all in the same order. */
  async judge(): Promise<readonly string[]> {
    return judge(await this.#states(), this.#writers).findings;
  }

  /** The servers' states once they agree, or their last states if they never do. */
  async #states(): Promise<Map<string, MachineState>> {
    await using client = this.#cluster.client();
    const startMs = performance.now();
    for (;;) {
      const states = new Map<string, MachineState>();
      const isLate = performance.now() - startMs > AGREE_TIMEOUT_MS;
      const options = () => ({ signal: AbortSignal.timeout(AGREE_TIMEOUT_MS) });
      try {
        // A linearizable read sees every acknowledged write, so all servers must get at least this
        // far.
        const { writes } = decodeState((await client.io().sendReadOnly(QUERY, options())).message);
        for (const { id } of this.#cluster.peers) {
          const reply = await client.io().sendStaleRead(QUERY, 0, id, options());
          states.set(id, decodeState(reply.message));
        }
        const all = [...states.values()];
        const isComplete = sameStates(all) && all.every((state) => state.writes >= writes);
        if (isLate || isComplete) return states;
      } catch (error) {
        if (isLate) throw error;
      }
      await sleep(ASK_AGAIN_MS);
    }
  }
}
