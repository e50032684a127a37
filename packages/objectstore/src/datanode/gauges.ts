import type { Readers } from 'kontiki';
import type { Environment } from './environment.js';
import type { Scrubber } from './repair/scrubber.js';
import type { ContainerSet } from './storage/container-set.js';
import type { Pipelines } from './write/pipelines.js';
import type { LeaderMemory } from './write/state-machine.js';

interface Observed extends Pick<Environment, 'runtime'> {
  readonly containers: ContainerSet;
  readonly pipelines: Pipelines;
  readonly scrubber: Scrubber;
  readonly memory: LeaderMemory;
}

/** A sum over the working disks. */
export const totalOf = (
  { disks }: ContainerSet,
  field: 'usedBytes' | 'deadBytes' | 'freeBytes',
): number => disks.working.reduce((sum, disk) => sum + disk[field], 0);

/** None of them walks over all containers. */
export const DATANODE_GAUGES: Readers<Observed> = {
  containers: ({ containers }) => containers.byVerification.size - containers.missing().length,
  diskState: ({ containers }) =>
    containers.disks.all.map(({ path, state }) => ({ labels: { path, state }, value: 1 })),
  absent: ({ containers }) => containers.missing().reduce((sum, { row }) => sum + row.usedBytes, 0),
  pipelines: ({ pipelines }) => pipelines.size,
  failedDisks: ({ containers: { disks } }) => disks.all.length - disks.working.length,
  used: ({ containers }) => totalOf(containers, 'usedBytes'),
  dead: ({ containers }) => totalOf(containers, 'deadBytes'),
  free: ({ containers }) => totalOf(containers, 'freeBytes'),
  unverified({ runtime, scrubber }) {
    const nowMs = runtime.clock.wallTimeMs();
    return Math.max(0, nowMs - (scrubber.status.verifiedSinceMs ?? nowMs));
  },
  pending: ({ memory }) => memory.pendingBytes,
};
