import { OtherHistoryError, RaftGroupId, type Runtime } from 'kontiki';
import { StoreError } from '../model/errors.js';
import { ROLE_NAMES, type RoleName } from '../rpc/node-api.js';
import type { NodeRecord } from './node-file.js';

/** A random UUID, of version 4. */
function newNodeId({ random }: Runtime): string {
  const bytes = random.bytes(16);
  bytes[6] = 0x40 | ((bytes[6] ?? 0) & 0x0f);
  bytes[8] = 0x80 | ((bytes[8] ?? 0) & 0x3f);
  return RaftGroupId.of(bytes).uuid;
}

/** The record for this start. Refuses changes that the rest of the cluster could not follow. */
export function recordFor(
  stored: NodeRecord | undefined,
  address: string,
  given: readonly RoleName[] | undefined,
  runtime: Runtime,
): NodeRecord {
  const roles = ROLE_NAMES.filter((role) => (given ?? stored?.roles ?? ROLE_NAMES).includes(role));
  if (stored?.cluster === undefined) {
    return {
      id: stored?.id ?? newNodeId(runtime),
      address,
      roles,
      startedRoles: [],
      isSetUp: false,
    };
  }
  const dropped = stored.startedRoles.filter((role) => !roles.includes(role));
  if (dropped.length > 0) {
    throw new StoreError(
      'InvalidConfiguration',
      `this node has data for the role ${dropped.join(', ')}, which --roles leaves out. To give ` +
        'it up, decommission and remove the node, and join again on an empty directory',
    );
  }
  const hasNewRole = roles.some((role) => !stored.roles.includes(role));
  const record = { ...stored, roles, isSetUp: stored.isSetUp && !hasNewRole };
  if (address === stored.address) return record;
  if (stored.startedRoles.length === 0) return { ...record, address };
  const { cluster } = stored;
  if ([...cluster.om, ...cluster.scm].some((member) => member !== stored.address)) {
    throw new StoreError(
      'InvalidConfiguration',
      `the cluster knows this node as ${stored.address}, not ${address}. Start it there, or join ` +
        'a new node at the new address and remove this one. Only a single node can move',
    );
  }
  const moved = { ...cluster, om: [address], scm: [address] };
  return { ...record, address, cluster: moved, isSetUp: false };
}

/** The library's next step for a member with another history does not apply to a node. */
export function withStoreAdvice<Thrown>(error: Thrown): Thrown | StoreError {
  if (!(error instanceof OtherHistoryError)) return error;
  return new StoreError(
    'WrongCluster',
    'this node and its cluster have different histories: a majority was restored from older ' +
      "copies, or this node was. Its data is unchanged, and may hold objects that the cluster's " +
      'lacks. Keep its directory and disks, and join a new node in its place on empty ones',
    { cause: error },
  );
}
