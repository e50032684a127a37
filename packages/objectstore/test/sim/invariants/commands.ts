/** The SCM commands nothing that its rules forbid, whether or not the datanode would obey. */
import { CONTAINERS, originOf } from '#src/datanode/storage/rows.js';
import { numberKey } from '#src/db/keys.js';
import type { Holding } from '#src/rpc/api/coding-api.js';
import type { DatanodeCommand, Heartbeat, HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';
import { CONTAINERS as SCM_CONTAINERS } from '#src/scm/state/rows.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { TRIM_DELAY_MS } from '../settings.js';
import type { Machine } from '../world/machine.js';
import { durableRow, findDisk } from './index-rows.js';
import { reportsOf } from './reports.js';

export function commands(run: Run): Observer {
  /** When each node first reported each container as closed. */
  const closedAtMs = new Map<string, number>();

  /** O-18. A heartbeat that has the replica tells the SCM of its origin. */
  const isForeign = (machine: Machine, containerId: number): boolean => {
    const key = numberKey(containerId);
    const replica = durableRow(machine, ['datanode', CONTAINERS], key);
    const origin = replica?.state === 'closed' ? originOf(replica) : undefined;
    if (replica === undefined || origin === undefined) return false;
    // No heartbeat has one whose folder is missing. Only its node can refuse the command.
    const [volume, path] = findDisk(machine, replica.diskId) ?? [];
    if (!volume?.tree.find(`${path}/containers/${containerId}`)) return false;
    const rows = run.nodes.flatMap((one) => durableRow(one, ['scm', SCM_CONTAINERS], key) ?? []);
    return rows.length > 0 && rows.every(({ pipelineId }) => pipelineId !== origin);
  };

  const problemOf = (machine: Machine, command: DatanodeCommand): string | undefined => {
    if (!('containerId' in command)) return undefined;
    const { containerId } = command;
    if (run.repeatsIds && command.kind !== 'closeContainer' && isForeign(machine, containerId)) {
      return 'its replica has another origin';
    }
    // O-10: an earlier command to delete one of those must have had the time to take effect.
    const ownerId = run.ledger.shards.get(containerId)?.ownerId ?? containerId;
    const keptOn = command.kind === 'deleteContainer' ? (command.keptOn ?? []) : [];
    const kept =
      command.kind === 'retireContainer' ? command.kept : keptOn.map((node) => ({ node }));
    const fresh = kept.find(({ node, shardId = ownerId }: Holding) => {
      return run.nowMs - (closedAtMs.get(`${node.id} ${shardId}`) ?? run.nowMs) < TRIM_DELAY_MS;
    });
    return fresh && `what stays at ${fresh.node.address} has only just been reported`;
  };

  return {
    onCall(from, { method, args }, reply) {
      if (method !== 'heartbeat' || from === undefined) return;
      const { node } = args as Heartbeat;
      for (const { containerId, state } of reportsOf(args as Heartbeat)) {
        const name = `${node.id} ${containerId}`;
        if (state === 'closed' && !closedAtMs.has(name)) closedAtMs.set(name, run.nowMs);
        if (run.repeatsIds && isForeign(from, containerId)) run.reach('replica of another origin');
      }
      const check = (result: unknown): void => {
        for (const command of (result as HeartbeatReply).commands) {
          const problem = problemOf(from, command);
          if (problem === undefined) continue;
          run.fail('safe commands', `${from.host} gets ${JSON.stringify(command)}, and ${problem}`);
        }
      };
      // The datanode gets the failure.
      reply.then(check, () => undefined);
    },
  };
}
