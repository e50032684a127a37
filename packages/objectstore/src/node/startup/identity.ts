import { OtherHistoryError, type Runtime, StorageCorruptedError } from 'kontiki';
import { randomUuid } from '../../common/ids.js';
import { RESTORE_ADVICE } from '../../db/records.js';
import { StoreError } from '../../model/errors.js';
import { ROLE_NAMES } from '../../rpc/api/node-api.js';
import type { NodeOptions } from '../config/options.js';
import { pendingMoves } from '../recovery/moves.js';
import { type NodeRecord, stateOf, UNSTARTED } from './node-record.js';

/** The record for this start. Refuses changes that the rest of the cluster could not follow. */
export function recordFor(
  stored: NodeRecord | undefined,
  address: string,
  { roles: given, moved }: Pick<NodeOptions, 'roles' | 'moved'>,
  runtime: Runtime,
): NodeRecord {
  const roles = ROLE_NAMES.filter((role) => (given ?? stored?.roles ?? ROLE_NAMES).includes(role));
  if (stored?.cluster === undefined) {
    return { id: stored?.id ?? randomUuid(runtime), address, roles, ...UNSTARTED };
  }
  const dropped = stored.startedRoles.filter((role) => !roles.includes(role));
  if (dropped.some((role) => role !== 'datanode') && stateOf(stored) === 'restored') {
    throw new StoreError(
      'InvalidConfiguration',
      'the OM and the SCM were restored on this node, and --roles leaves them out. Start it ' +
        `without --roles. The former members do not ask it, so start them with --join ${address}`,
      { details: { needsRestoredRoles: true } },
    );
  }
  if (dropped.length > 0) {
    throw new StoreError(
      'InvalidConfiguration',
      `this node has data for the role ${dropped.join(', ')}, which --roles leaves out. To give ` +
        'it up, decommission and remove the node, and join again with a new --dir',
    );
  }
  const hasNewRole = roles.some((role) => !stored.roles.includes(role));
  const moves = pendingMoves(stored, address, moved);
  const isSetUp = stored.isSetUp && !hasNewRole;
  const record = { ...stored, roles, isSetUp, ...(moves && { moves }) };
  const movedTo = moves?.[stored.address];
  if (movedTo !== undefined && movedTo !== address) {
    const what = `--moved gives this node the address ${movedTo}, and it is started at ${address}`;
    const next = `Give it --address ${movedTo}, or leave out that pair if another node moved`;
    throw new StoreError('InvalidConfiguration', `${what}. ${next}`);
  }
  if (address === stored.address) return record;
  const isKnown = stored.startedRoles.length > 0 || stored.succession !== undefined;
  if (!isKnown || movedTo !== undefined) return { ...record, address };
  const { cluster } = stored;
  if ([...cluster.om, ...cluster.scm].some((member) => member !== stored.address)) {
    const unmatched = moved ? `No pair in --moved begins with ${stored.address}. ` : '';
    throw new StoreError(
      'InvalidConfiguration',
      `this node was last started as ${stored.address}, not ${address}. ${unmatched}` +
        'Start it there. If it has moved, and will never run there again, ' +
        `give --moved ${stored.address}=${address}. ` +
        'If several nodes have moved, give each of them the whole list of pairs',
    );
  }
  const alone = { ...cluster, om: [address], scm: [address] };
  return { ...record, address, cluster: alone, isSetUp: false };
}

/** The library's next steps for another history and for a corrupt log do not apply to a node. */
export function withStoreAdvice<Thrown>(error: Thrown): Thrown | StoreError {
  if (error instanceof StorageCorruptedError) {
    const next = `Nothing was changed. ${RESTORE_ADVICE}`;
    return new StoreError('Corrupt', `${error.message}. ${next}`, { cause: error });
  }
  if (!(error instanceof OtherHistoryError)) return error;
  return new StoreError(
    'WrongCluster',
    'this node and its cluster have different histories: a majority was restored from older ' +
      "copies, or this node was. Its data is unchanged, and may hold objects that the cluster's " +
      'lacks. Keep its directory and disks, and join a new node in its place on empty ones',
    { cause: error },
  );
}
