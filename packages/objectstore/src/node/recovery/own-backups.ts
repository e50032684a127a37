/** Has the datanode back up the databases of its node. */
import { leaderOf, metadataBackup, metadataHeader } from '../../client/admin/backup.js';
import type { StatusSource } from '../../client/status/status.js';
import { backoffMs, sleep } from '../../common/time.js';
import { RESULTS } from '../../db/executor.js';
import { FLUSHES } from '../../db/flushes.js';
import type { Probe } from '../../db/member-probes.js';
import { APPLIED, PERIOD } from '../../db/positions.js';
import { takeCheckpoints } from '../../mirror/checkpoints.js';
import type { Mirror } from '../../mirror/mirror.js';
import { databasesOf, type MirroredRows } from '../../mirror/mirrored-rows.js';
import { StoreError } from '../../model/errors.js';
import { TRUSTED_TIME } from '../../om/index.js';
import type { BackupOrder, ClusterDescription } from '../../rpc/api/node-api.js';
import type { BackupStorage, OwnDatabase } from '../../rpc/role.js';

export interface BackupContext {
  readonly mirror: Mirror;
  readonly client: StatusSource;
  readonly backups: BackupStorage;
  readonly cluster: ClusterDescription;
  readonly node: ClusterDescription['founders'][number];
  readonly signal: AbortSignal;
}

type Member = Pick<BackupContext, 'client' | 'node' | 'signal'>;
type Service = (typeof SERVICES)[number];

const SERVICES = ['om', 'scm'] as const;
const TIMEOUT_MS = 30_000;
/** An idle store changes these rows as it notes the time (spec: O-136b). */
const INCIDENTAL = [FLUSHES, APPLIED, PERIOD, RESULTS, TRUSTED_TIME].map(({ prefix }) => prefix);

export async function storeOwnBackup(
  context: BackupContext,
  { kind, isIndexOnly, isOptional }: BackupOrder,
): Promise<void> {
  const { client, backups, cluster, node, signal } = context;
  if (isIndexOnly) backups.forgetMetadataFailure();
  if (kind === 'index') {
    const header = { createdMs: client.runtime.clock.wallTimeMs(), cluster, node };
    return await backups.storeIndex({
      header,
      own: [ownDatabase(context, 'datanode')],
      isOptional,
    });
  }
  const header = await metadataHeader(client, signal);
  const isMember = SERVICES.every((name) => node.roles.includes(name));
  const own = isMember ? SERVICES.map((name) => ownDatabase(context, name)) : undefined;
  await backups.storeMetadata({ header, own, isOptional }, metadataBackup(client, signal));
}

/**
 * For a starting node. If its metadata was put back from an older copy, a backup has come further.
 * The next round could not tell that any more, once clients have written enough (spec: O-30d).
 */
export async function keepLaterBackups(
  context: Member & Pick<BackupContext, 'backups'>,
): Promise<void> {
  const { backups, node } = context;
  if (await backups.clearOfLater(() => appliedAt(context, 'om', node.address))) return;
  // In a cluster, the other members may have the entries that this one lacks.
  await backups.keepLater(() => catchUp(context, 'om'));
}

function ownDatabase(context: BackupContext, name: OwnDatabase['name']): OwnDatabase {
  const folder = name === 'datanode' ? '/datanode/index' : `/${name}/db`;
  const find = (): MirroredRows => {
    const rows = databasesOf(context.mirror.copies).find((one) => one.name === folder);
    if (rows !== undefined) return rows;
    throw new StoreError('Unavailable', `its database ${folder.slice(1)} is being replaced`);
  };
  let appliedIndex: number | undefined;
  return {
    name,
    get appliedIndex() {
      return appliedIndex;
    },
    async settle() {
      // The datanode flushes its index before any backup.
      if (name !== 'datanode') appliedIndex = await catchUp(context, name);
      return find().revision(INCIDENTAL);
    },
    checkpoint: () => takeCheckpoints(find(), context.signal),
  };
}

function send({ client, signal }: Member, service: Service, address: string, method: string) {
  const request = { clusterId: client.clusterId, service, method, requestId: '-', args: {} };
  return client.connections.send(address, request, TIMEOUT_MS, signal);
}

const appliedAt = async (member: Member, service: Service, address: string): Promise<number> =>
  ((await send(member, service, address, 'probeMember')) as Probe).appliedIndex;

/**
 * Waits until this node's member has flushed all that the leader has applied (spec: O-136a).
 * Resolves to an entry that it has flushed.
 */
async function catchUp(member: Member, service: Service): Promise<number> {
  const { client, node, signal } = member;
  const { runtime } = client;
  const appliedOn = (address: string): Promise<number> => appliedAt(member, service, address);
  const needed = await appliedOn(await leaderOf(client[service], signal));
  if (needed < 0) throw new StoreError('Unavailable', 'the leader has stopped: try again');
  const endMs = runtime.clock.nowMs() + TIMEOUT_MS;
  for (let attempt = 0; (await appliedOn(node.address)) < needed; attempt++) {
    if (runtime.clock.nowMs() > endMs) {
      throw new StoreError('Unavailable', `its ${service.toUpperCase()} is behind the leader`);
    }
    await sleep(runtime, backoffMs(attempt), signal);
  }
  const applied = await appliedOn(node.address);
  if (applied < needed) throw new StoreError('Unavailable', 'its member has stopped: try again');
  await send(member, service, node.address, 'flushDatabase');
  return applied;
}
