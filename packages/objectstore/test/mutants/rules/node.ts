/** Each of these takes out one rule of a node's start, or of its databases. */
import type { Row } from '../fixes.js';

export const NODE_ROWS: readonly Row[] = [
  [
    'a member is removed although no running majority remains',
    'db/membership.ts',
    'hasRunningMajority(next, (member) => probes.isHealthy(member))',
    'true',
  ],
  [
    'a clone starts beside its original',
    'node/startup/bootstrap.ts',
    'id === self.id && startId !== self.startId',
    'false',
  ],
  [
    'a start lowers the replica count',
    'node/startup/set-up.ts',
    'replicas > status.replicas',
    'replicas !== status.replicas',
  ],
  [
    'a removed member does not join again',
    'node/startup/membership.ts',
    'own === undefined && isSetUp && startedRoles.includes(service)',
    'false',
  ],
  [
    'a recovery ignores the log of its member',
    'node/recovery/seed.ts',
    'await replayLog(definition, database, log)',
    'undefined',
  ],
  [
    'each restored node forms a cluster',
    'node/recovery/succession.ts',
    'others.filter((other) => other.succession?.lastIndex !== undefined)',
    '[]',
  ],
  [
    'a former member does not follow the recovered one',
    'node/recovery/succession.ts',
    'succession ? !lineageOf(cluster).includes(id) : formerIds.includes(cluster.id)',
    '(succession !== undefined && !lineageOf(cluster).includes(id))',
  ],
  [
    'a member runs without its log',
    'db/replicated-service.ts',
    'refuseWithoutLog(fileSystem, directory, logs)',
    'Promise.resolve()',
  ],
  ['a start asks only the listed members', 'node/node-core.ts', 'seeds.length === 0', 'true'],
  [
    'a move leaves out members that are not listed',
    'node/recovery/moves.ts',
    'Object.fromEntries(open)',
    'Object.fromEntries(open.filter(([from]) => known.includes(from)))',
  ],
  [
    'a copy claims a command that is still being applied',
    'db/state-machine.ts',
    '!this.#isApplying',
    'true',
  ],
];
