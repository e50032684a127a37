/**
 * A node may be lost only if the replicas and shards that the SCM counts exist, and are on
 * different nodes. Otherwise the SCM repairs nothing, and the loss of one node takes the last copy.
 */
import { CONTAINERS } from '#src/datanode/storage/rows.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import type { Heartbeat, HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';
import type { ContainerStatus } from '#src/rpc/api/scm-api.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow, findDisk } from './index-rows.js';
import { isRoutine, REPORTED_BY_HEARTBEAT } from './reports.js';

const NAME = 'counted replicas';

/** Above the interval of the disk checks, also where a disk is slow. */
const DISK_NOTICED_WITHIN_MS = 3000;

interface Reporting {
  /** When the process sent its latest heartbeats that the SCM has taken. */
  sentAtMs: readonly number[];
  /** When it last changed the row of each container, or removed one of its files. */
  readonly changedAtMs: Map<number, number>;
}

/** A wiped node returns with another id, and the SCM may still know its former one. */
function checkSpread(run: Run, item: ContainerStatus, sinceMs: number): void {
  const { containerId, state, health, replicas, coding } = item;
  if (state !== 'closed' || health !== 'healthy' || coding !== undefined) return;
  const needed = run.tolerance.replicasSince(sinceMs);
  const { size } = new Set(replicas.map(({ node }) => node.address));
  if (size >= needed || size === replicas.length) return;
  run.fail(NAME, `the SCM calls container ${containerId} healthy, and counts a machine twice`);
}

export function countedReplicas(run: Run): Observer {
  const processes = new WeakMap<object, Reporting>();
  const reportingOf = ({ process }: Machine): Reporting => {
    const reporting = processes.get(process ?? run) ?? { sentAtMs: [], changedAtMs: new Map() };
    processes.set(process ?? run, reporting);
    return reporting;
  };
  /** The SCM knows of all that the machine did before this time. */
  const reportedUntilMs = (machine: Machine): number =>
    reportingOf(machine).sentAtMs.at(-REPORTED_BY_HEARTBEAT) ?? -1;

  const checkExistence = (item: ContainerStatus, reported: ReadonlyMap<Machine, number>): void => {
    for (const { node, containerId: id } of [...item.replicas, ...(item.shards ?? [])]) {
      const machine = run.nodes.find((one) => one.node?.id === node.id);
      const untilMs = (machine && reported.get(machine)) ?? -1;
      if (machine === undefined || untilMs < machine.startedAtMs) continue;
      if ((reportingOf(machine).changedAtMs.get(id) ?? 0) >= untilMs) continue;
      // A start looks at every folder. After it, only the loss of a whole disk is noticed unread.
      const row = durableRow(machine, ['datanode', CONTAINERS], numberKey(id));
      const lookedAtMs = findDisk(machine, row?.diskId ?? '')
        ? machine.startedAtMs
        : untilMs - DISK_NOTICED_WITHIN_MS;
      if (run.tolerance.wasHarmed(id, lookedAtMs)) continue;
      const pulled = machine.volumes.filter(({ pulledAtMs }) => pulledAtMs >= lookedAtMs);
      if (pulled.some(({ containerNames }) => containerNames.includes(`${id}`))) continue;
      // A full disk may refuse the folder of a new replica, which then reports no block.
      if (row?.blockCount === 0 && row.state !== 'deleted') continue;
      run.reach('counted replica checked');
      if (machine.diskPaths.some((path) => machine.has(`${path}/containers/${id}`))) continue;
      run.fail(NAME, `the SCM counts container ${id} on ${machine.host}, which does not have it`);
    }
  };
  return {
    onBatch(machine, database, batch) {
      for (const [key] of database === 'datanode' ? changesOf(batch, CONTAINERS) : []) {
        reportingOf(machine).changedAtMs.set(numberOfKey(key), run.nowMs);
      }
    },
    onRemoval({ machine, path }) {
      const [, id] = /\/containers\/(\d+)\//.exec(path) ?? [];
      if (id !== undefined) reportingOf(machine).changedAtMs.set(Number(id), run.nowMs);
    },
    onCall(from, { method, args }, reply) {
      const sentMs = run.nowMs;
      if (method === 'heartbeat' && from !== undefined) {
        const reporting = reportingOf(from);
        const note = (result: unknown): void => {
          const earlier = reporting.sentAtMs.slice(-REPORTED_BY_HEARTBEAT);
          const isTaken = isRoutine(args as Heartbeat, result as HeartbeatReply);
          reporting.sentAtMs = isTaken ? [...earlier, sentMs] : [];
        };
        // The datanode gets the failure.
        reply.then(note, () => undefined);
      }
      if (method !== 'listContainers') return;
      const reported = new Map(run.nodes.map((machine) => [machine, reportedUntilMs(machine)]));
      const check = (result: unknown): void => {
        for (const item of (result as { items: readonly ContainerStatus[] }).items) {
          if (run.tolerance.isInDoubt(item.containerId)) continue;
          checkExistence(item, reported);
          checkSpread(run, item, sentMs);
        }
      };
      // The caller gets the failure.
      reply.then(check, () => undefined);
    },
  };
}
