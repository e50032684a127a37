/** What a datanode serves is right, and what it finds to be wrong is reported. */
import { CONTAINERS } from '#src/datanode/storage/rows.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import { Result } from '#src/proto/datanode-types.js';
import type { Heartbeat, HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { describeBlock, partIn } from '../workload/copies.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow } from './index-rows.js';
import { isRoutine, REPORTED_BY_HEARTBEAT, reportsOf } from './reports.js';

/**
 * The bytes in a datanode's reply are those of the block or piece that was asked for. A client
 * verifies them again, so without this check a datanode that does not would go unnoticed until one
 * of Ozone's clients, or a gateway in the same process, reads a corrupt block.
 */
export function servedBytes(run: Run): Observer {
  return {
    onServed(machine, { containerId, localId, isUncommitted }, { chunk, data }) {
      if (chunk === undefined || data === undefined || isUncommitted) return;
      const blocks = run.ledger.needed.filter(
        (block) => block.localId === localId && partIn(block, containerId) !== undefined,
      );
      const { offset } = chunk;
      const isRight = blocks.some((block) =>
        partIn(block, containerId)
          ?.bytes.subarray(offset, offset + data.length)
          .equals(data),
      );
      if (isRight) return run.reach('served bytes checked');
      // Another history may have given the id to a block that the ledger does not have.
      if (blocks[0] === undefined || run.tolerance.isInDoubt(containerId)) return;
      const what = `other bytes from ${offset} on than those of ${describeBlock(blocks[0])}`;
      run.fail('verified reads', `${machine.host} serves ${what}`);
    },
  };
}

/** What one process of a datanode has found and told. */
interface Knowledge {
  /** The containers that its latest report of each has called corrupt. */
  readonly reported: Set<number>;
  /** By container: how many heartbeats have been answered since it met an unreported corruption. */
  readonly unreported: Map<number, number>;
  /** By container: when a repair has last cleared its mark. */
  readonly repairedMs: Map<number, number>;
}

/** A corrupt or missing block that a datanode has met in a read is in its next report. */
export function reportedCorruption(run: Run): Observer {
  const known = new WeakMap<object, Knowledge>();
  const knowledgeOf = ({ process }: Machine): Knowledge => {
    const knowledge = known.get(process ?? run) ?? {
      reported: new Set(),
      unreported: new Map(),
      repairedMs: new Map(),
    };
    known.set(process ?? run, knowledge);
    return knowledge;
  };
  const rowOf = (machine: Machine, key: string) =>
    durableRow(machine, ['datanode', CONTAINERS], key);
  return {
    onServed(machine, { containerId }, { result, page }, askedMs) {
      const isMet =
        result === Result.CHECKSUM_MISMATCH ||
        page?.blocks.some(({ corruption }) => corruption !== undefined);
      // A block with a repeated id is refused in the same way, and so is one that is decoded.
      if (!isMet || run.tolerance.isInDoubt(containerId)) return;
      const { state = 'deleted' } = rowOf(machine, numberKey(containerId)) ?? {};
      const { reported, unreported, repairedMs } = knowledgeOf(machine);
      if (state === 'deleted' || state === 'copying' || reported.has(containerId)) return;
      // A long list may name a block that was marked and repaired while the list was read.
      if ((repairedMs.get(containerId) ?? -1) >= askedMs) return;
      run.reach('corruption met in a read');
      unreported.set(containerId, unreported.get(containerId) ?? 0);
    },
    onBatch(machine, database, batch) {
      for (const [key, row] of database === 'datanode' ? changesOf(batch, CONTAINERS) : []) {
        const isRepaired = rowOf(machine, key)?.isCorrupt === true && row?.isCorrupt !== true;
        if (!isRepaired) continue;
        knowledgeOf(machine).unreported.delete(numberOfKey(key));
        knowledgeOf(machine).repairedMs.set(numberOfKey(key), run.nowMs);
      }
    },
    onCall(from, { method, args }, reply) {
      if (method !== 'heartbeat' || from === undefined) return;
      const heartbeat = args as Heartbeat;
      const { reported, unreported } = knowledgeOf(from);
      for (const { containerId, isCorrupt } of reportsOf(heartbeat)) {
        if (isCorrupt) reported.add(containerId);
        else reported.delete(containerId);
      }
      for (const id of [...reported, ...heartbeat.removedContainerIds]) unreported.delete(id);
      const ids = [...unreported.keys()];
      const count = (result: unknown): void => {
        for (const id of isRoutine(heartbeat, result as HeartbeatReply) ? ids : []) {
          const answered = unreported.get(id);
          if (answered === undefined) continue;
          unreported.set(id, answered + 1);
          if (answered + 1 < REPORTED_BY_HEARTBEAT) continue;
          const what = `has met a corrupt block of container ${id}, and does not report it`;
          run.fail('reported losses', `${from.host} ${what}`);
        }
      };
      // The datanode gets the failure.
      reply.then(count, () => undefined);
    },
  };
}
