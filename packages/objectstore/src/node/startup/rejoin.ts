/**
 * A node that has lost its directory returns to its running cluster with its disks (spec: O-91).
 *
 * It takes a new id, because its former members have lost their votes and their logs: the groups
 * replace them, as they do those of a wiped node. Its disks go on naming the former id, so the real
 * directory can use them again if it was only unmounted. The block index comes from its newest
 * backup. Files that this does not name are kept, and the other nodes supply their blocks.
 */

import type { Logger, Runtime } from 'kontiki';
import { randomUuid } from '../../common/ids.js';
import { logEvent } from '../../common/log-events.js';
import { backoffMs, sleep } from '../../common/time.js';
import { Places } from '../../mirror/places.js';
import { isBlank } from '../../mirror/roster.js';
import { isStoreError, type StoreError, withNextStep } from '../../model/errors.js';
import { type ClusterDescription, lineageOf, ROLE_NAMES } from '../../rpc/api/node-api.js';
import { Connections } from '../../rpc/control/connections.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { NodeOptions } from '../config/options.js';
import { resolveAddresses } from '../config/own-address.js';
import type { Platform } from '../platform.js';
import { type Caller, clientOf, lookFor } from '../recovery/running.js';
import { disksInUse, newestBackup, type StoreDisks } from '../recovery/sources.js';
import { Staging } from '../recovery/staging.js';
import { withDrives } from './drive-wait.js';
import { type DirectoryOptions, NodeDirectory } from './node-file.js';
import { type NodeRecord, UNSTARTED } from './node-record.js';
import { FULL_SIZE } from './set-up.js';
import { judgeDisks } from './start-plan.js';

export interface RejoinContext {
  readonly platform: Platform;
  readonly options: NodeOptions;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly formerId: string | undefined;
}

/** Long enough for nodes that are started together to elect a leader. */
const PATIENCE_MS = 15_000;

const MOUNT = "Mount that node's directory, and name it with --dir";
const RESTORE = '`kontiki-objectstore restore`';

/** It keeps a role in the OM or the SCM if that group has its address, or too few members. */
export function rejoinedRecord(
  runtime: Runtime,
  { address, roles }: Pick<NodeRecord, 'address' | 'roles'>,
  cluster: ClusterDescription,
  { owner }: StoreDisks,
): NodeRecord {
  const isNeeded = (members: readonly string[]): boolean =>
    members.length < FULL_SIZE || members.includes(address);
  return {
    id: randomUuid(runtime),
    address,
    roles: roles.filter((role) =>
      role === 'om' || role === 'scm' ? isNeeded(cluster[role]) : true,
    ),
    cluster,
    ...UNSTARTED,
    formerRoles: ['om', 'scm'],
    ...(owner && { diskOwnerId: owner.nodeId }),
  };
}

/** Opens the directory of a node as soon as enough of its drives are there. */
export function openForStart(
  context: RejoinContext,
  given: DirectoryOptions,
): Promise<NodeDirectory> {
  const options = { ...given, places: new Places(given) };
  return withDrives({ ...context, runtime: context.platform.runtime }, async () => {
    const { formerId } = context;
    if (formerId !== undefined) return await NodeDirectory.open({ ...options, formerId });
    const { directory, loss } = await openRemains(options);
    try {
      if (directory.record === undefined) await rejoinWithDisks(context, directory, loss);
      return directory;
    } catch (error) {
      await directory.close();
      throw error;
    }
  });
}

/**
 * Also opens a directory of which no copy is left, as an empty one. Its disks then decide, and
 * `loss` names the drives that had the copies.
 */
async function openRemains(
  options: DirectoryOptions,
): Promise<{ readonly directory: NodeDirectory; readonly loss?: StoreError }> {
  try {
    return { directory: await NodeDirectory.open(options) };
  } catch (loss) {
    if (!isStoreError(loss) || loss.details['isMetadataLost'] !== true) throw loss;
    const directory = await NodeDirectory.open({ ...options, mayBeBroken: true });
    const { directory: place } = directory.mirror.places;
    const isEmpty = directory.record === undefined && directory.mirror.copies.stamp === undefined;
    if (isEmpty && place?.stamp === undefined) return { directory, loss };
    await directory.close();
    throw loss;
  }
}

/** Gives a directory without a node its record, if its disks belong to one. Otherwise refuses. */
async function rejoinWithDisks(
  context: RejoinContext,
  directory: NodeDirectory,
  loss: StoreError | undefined,
): Promise<void> {
  const { options, logger, signal } = context;
  const platform = directory.view(context.platform);
  const { fileSystem: fs, runtime } = platform;
  const answers = (disk: string) => directory.mirror.places.ofDisk(disk).drive.pace !== 'hung';
  const disks = await disksInUse(fs, options.disks?.filter(answers) ?? []);
  const { owner, paths } = disks;
  const hasDirectory = directory.mirror.places.directory !== undefined;
  const lack = hasDirectory ? `${directory.path} holds no node` : 'no drive has metadata';
  const mount = hasDirectory ? MOUNT : 'Mount the drives with its metadata, or name its --dir';
  const what = `${lack}, but the disk ${paths[0]} belongs to the node`;
  const refuse = (why: string, next: string): StoreError =>
    withNextStep('InvalidConfiguration', `${what} ${owner?.nodeId}, ${why}`, next);
  if (owner === undefined) return await checkIsNew(fs, directory);
  if (options.roles?.includes('datanode') === false) {
    throw refuse('and --roles leaves out the datanode', `${mount}, or leave out --disk`);
  }
  const warn = (text: string): void => logger.log('warn', text);
  const backup = await newestBackup(
    { mirror: directory.mirror, signal },
    { disks: paths, kind: 'index' },
    warn,
  );
  const { address, peers, join } = await resolveAddresses(options, backup?.node?.address, platform);
  const { om = [], scm = [] } = backup?.cluster ?? {};
  const seeds = [...new Set([...peers, ...join, ...om, ...scm])].filter((one) => one !== address);
  const connections = new Connections({ tls: options.tls, runtime });
  const caller = { connections, runtime, logger, signal };
  const found = await ask(caller, seeds, owner.clusterId).finally(() => connections.close());
  const former = found?.nodes.find(({ id }) => id === owner.nodeId) ?? backup?.node ?? { address };
  const action = judgeDisks({
    hasOnlyMissingCopies: seeds.length === 0 && loss !== undefined && !hasDirectory,
    cluster: found && { replicas: found.replicas, hasOtherAddress: former.address !== address },
  });
  if (action === 'wait') throw loss;
  if (action === 'no leader' || found === undefined) {
    const others = 'If it is lost, start the other nodes of the store, and name one with --join';
    const next = `${mount}. ${others}. If there are none, run ${RESTORE}`;
    const where =
      seeds.length === 0 ? 'no other node is known' : `none of ${seeds.join(', ')} leads`;
    throw refuse(`and ${where}`, next);
  }
  if (action === 'other address') {
    const next = `Check --disk and --address. If it has moved here, run ${RESTORE} --address`;
    throw refuse(`whose address is ${former.address}`, next);
  }
  if (action === 'one replica') {
    // No other node has its latest blocks, and only the real directory has their checksums.
    throw refuse('and the store keeps one replica', `${mount}. If it is lost, run ${RESTORE}`);
  }
  const text = `${lack}, so the node joins its cluster again with its disks`;
  logger.log('warn', text, logEvent({ code: 'member-rejoining' }));
  warn('if --dir was only left out, or its drive is not mounted, stop the node and correct that');
  await directory.discardStaged();
  const staging = new Staging({ platform, directory, signal, warn, onProgress: () => undefined });
  await staging.addIndex(backup ?? 'empty', disks);
  const roles = backup?.node?.roles ?? ROLE_NAMES;
  await directory.swap(
    rejoinedRecord(runtime, { address, roles }, found.cluster, disks),
    staging.roles,
  );
}

/** Refuses to found a node where another has been, although no `--disk` says which. */
async function checkIsNew(fs: StoreFileSystem, { path, mirror }: NodeDirectory): Promise<void> {
  const { owner } = await disksInUse(fs, [path]);
  if (owner !== undefined) {
    const what = `${path} is one disk of the node ${owner.nodeId}, and would get a new store`;
    const next = 'Name all disks of that node, each with --disk or as in `server /data{1...4}`';
    throw withNextStep('InvalidConfiguration', what, next);
  }
  // A first start may have ended before it stored anything in its copies.
  if (mirror.copies.stamp !== undefined) return;
  const stamped = mirror.places.all.find(({ stamp }) => stamp !== undefined && !isBlank(stamp));
  if (stamped === undefined) return;
  const what = `${path} holds no node, but ${stamped.path} belongs to one`;
  const next = `${MOUNT}. Mount its disks too. If they are lost, run ${RESTORE}`;
  throw withNextStep('InvalidConfiguration', what, next);
}

/** The running cluster that has this id or has succeeded it, with its datanodes. */
async function ask(
  caller: Caller & { readonly runtime: Runtime; readonly logger: Logger },
  seeds: readonly string[],
  clusterId: string,
) {
  const { runtime, logger, signal } = caller;
  const deadlineMs = runtime.clock.nowMs() + PATIENCE_MS;
  for (let attempt = 0; seeds.length > 0 && runtime.clock.nowMs() < deadlineMs; attempt++) {
    const { leader } = await lookFor(caller, seeds, ({ cluster }) =>
      lineageOf(cluster).includes(clusterId),
    );
    if (leader !== undefined) {
      const { cluster } = leader;
      const status = await clientOf(caller, 'scm', cluster).call('getStatus', {}, { signal });
      return { cluster, replicas: status.replicas, nodes: status.nodes };
    }
    if (attempt === 0)
      logger.log('warn', `the directory is empty: waiting for ${seeds.join(', ')}`);
    await sleep(runtime, backoffMs(attempt), signal);
  }
  return undefined;
}
