/**
 * Keys are linearizable because the OM answers a write only when its entry is committed, and a
 * lookup only from a state that has every such entry. A history shows a breach of either rule only
 * if a client happens to read that very key at that moment. These checks need no such luck.
 */

import { SimFolder } from 'kontiki/internal/simulator';
import type { GroupMembers } from '#src/rpc/api/group-api.js';
import { loggedIdOf } from '../key-groups.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { HOME, type Machine } from '../world/machine.js';
import { currentPlaces, type StampedPlace, stampedPlaces } from '../world/places.js';

/** A lookup is answered from a state with all commands that any member had applied on arrival. */
export function freshLookups(run: Run): Observer {
  /** By group: the latest command that a member has applied, which is therefore committed. */
  const latest = new Map<string, { readonly index: number; readonly atMs: number }>();
  const committedIndexOf = (group: string): number => {
    const { index = -1, atMs = 0 } = latest.get(group) ?? {};
    return run.tolerance.mayBeUndone({ startedMs: atMs, endedMs: atMs }) ? -1 : index;
  };
  return {
    onApply(_machine, { service, clusterId }, index) {
      const group = `${service} ${clusterId}`;
      if (index > committedIndexOf(group)) latest.set(group, { index, atMs: run.nowMs });
    },
    onQuery(machine, { service, clusterId }, answered) {
      const committed = committedIndexOf(`${service} ${clusterId}`);
      void answered.then((index) => {
        if (index >= committed) return;
        const what = `at the entry ${index}, and ${committed} was committed when the query arrived`;
        run.fail('fresh lookups', `the ${service} on ${machine.host} answers ${what}`);
      });
    },
  };
}

/** Commands of the OM that are logged under the id of their request. */
export const WRITES = new Set([
  'commitKey',
  'commitPart',
  'copyKey',
  'renameKey',
  'deleteKeys',
  'updateBucket',
  'revokeAccessKey',
]);
const MEMBER_CHANGES = new Set(['addMember', 'removeMember']);
/** A leader may go on with a change of members after its caller has given up. */
const CHANGE_ENDS_WITHIN_MS = 5000;

/** Whether the log has the request's entry, or the database its result, on the disk. */
export function hasRequest(
  { volume: { tree }, path }: Pick<StampedPlace, 'volume' | 'path'>,
  service: string,
  requestId: string,
): boolean {
  const folder = tree.find(`${path}/${service}`);
  if (!(folder instanceof SimFolder)) return false;
  for (const [, { durable }] of tree.files(folder, '')) {
    const bytes = Buffer.from(durable.buffer, durable.byteOffset, durable.length);
    if (bytes.includes(`${loggedIdOf(requestId)}"`)) return true;
  }
  return false;
}

/** The current copies of a machine that would have the request after a power failure. */
export function durablePlacesOf(machine: Machine, service: string, requestId: string) {
  // A node that has started before its directory was mounted lives in the mount point.
  const [volume, path] = machine.locate(HOME);
  // A restore leaves one copy without a stamp, which is on a disk if the node has no directory.
  const unstamped = machine.disks.map((disk) => ({ volume: disk, path: '/metadata' }));
  const isStamped = stampedPlaces(machine).length > 0;
  const places = isStamped ? currentPlaces(machine) : [{ volume, path }, ...unstamped];
  return places.filter((place) => hasRequest(place, service, requestId));
}

/** The reply to a write leaves only when its entry is durable on a majority of the voters. */
export function committedReplies(run: Run): Observer {
  /** By group: the voters that it is known to have. A change of members may leave only one. */
  const voters = new Map<string, number>();
  let changingUntilMs = 0;
  return {
    onCall(_from, { clusterId, service, method, requestId }, reply) {
      const group = `${service} ${clusterId}`;
      const startedMs = run.nowMs;
      const mayBeUndone = () => run.tolerance.mayBeUndone({ startedMs, endedMs: run.nowMs });
      const noteChange = (): void => {
        voters.delete(group);
        changingUntilMs = run.nowMs + CHANGE_ENDS_WITHIN_MS;
      };
      const noteVoters = (result: unknown): void => {
        const { states = [] } = result as GroupMembers;
        if (startedMs < changingUntilMs || mayBeUndone()) voters.delete(group);
        else voters.set(group, states.filter(({ isVoter }) => isVoter).length);
      };
      const votersAtStart = voters.get(group) ?? 1;
      const check = (): void => {
        const needed = (Math.min(votersAtStart, voters.get(group) ?? 1) >> 1) + 1;
        const { length } = run.machines.filter(
          (one) =>
            run.tolerance.wasHarmed(one, startedMs) ||
            durablePlacesOf(one, service, requestId).length > 0,
        );
        if (length >= needed || mayBeUndone()) return;
        const what = `its entry is durable on ${length} members, and needs ${needed}`;
        run.fail('committed replies', `the ${service} has answered ${method}, although ${what}`);
      };
      // The caller gets each failure.
      if (WRITES.has(method)) reply.then(check, () => undefined);
      else if (method === 'getMembers') reply.then(noteVoters, () => undefined);
      else if (MEMBER_CHANGES.has(method)) {
        noteChange();
        reply.then(noteChange, noteChange);
      }
    },
  };
}
