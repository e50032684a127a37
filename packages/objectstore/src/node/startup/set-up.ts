/** The calls with which a starting node takes its place in the cluster. */
import type { Logger, Runtime } from 'kontiki';
import { type Credentials, generateCredentials } from '../../client/access/access-keys.js';
import { applyDeclarations } from '../../client/access/apply-declarations.js';
import type { ClusterClient } from '../../client/cluster-client.js';
import { DEFAULT_USER, type ObjectStore } from '../../client/object-store.js';
import { sleep } from '../../common/time.js';
import { withoutStraySpace } from '../../model/credentials.js';
import { isStoreError, problemOf } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import type { ClusterDescription } from '../../rpc/api/node-api.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import type { CallOptions } from '../../rpc/control/service.js';
import { cleanPresetKey, type NodeOptions } from '../config/options.js';
import { declareSite } from './declared-site.js';
import { type NodeRecord, stateOf } from './node-record.js';

export interface SetUpContext {
  readonly client: Pick<ClusterClient, 'om' | 'scm'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

export const FULL_SIZE = 3;
const REPORT_EVERY_MS = 10_000;

/** Repeats a call for as long as the cluster is unavailable, and says so now and then. */
export async function untilAvailable<Result>(
  { runtime, logger, signal }: Omit<SetUpContext, 'client'>,
  call: (options: CallOptions) => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await call({ signal, timeoutMs: REPORT_EVERY_MS });
    } catch (error) {
      if (!isStoreError(error, 'Unavailable')) throw error;
      logger.log('warn', `waiting for the cluster: ${error.message}`);
    }
    await sleep(runtime, 100, signal);
  }
}

/** Whether a joining node is needed in the OM and the SCM. It replaces a member at its address. */
export async function isMemberNeeded(context: SetUpContext, address: string): Promise<boolean> {
  const { om } = context.client;
  const { members } = await untilAvailable(context, (call) => om.call('getMembers', {}, call));
  return members.length < FULL_SIZE || members.some((member) => member.address === address);
}

/**
 * Raises the replica count to that of the option, or at a founder's first start to that of the
 * founding datanodes. No start lowers it. This comes before the datanode registers, so that a new
 * cluster never stores anything with fewer.
 */
export async function raiseReplicas(
  context: SetUpContext,
  record: NodeRecord,
  { founders }: ClusterDescription,
  wanted: number | undefined,
): Promise<void> {
  const { scm } = context.client;
  const isFounding = stateOf(record) === 'founding';
  const datanodes = founders.filter((founder) => founder.roles.includes('datanode')).length;
  const replicas = wanted ?? (isFounding ? Math.min(FULL_SIZE, datanodes || FULL_SIZE) : 1);
  if (wanted === undefined && replicas === 1) return;
  const status = await untilAvailable(context, (call) => scm.call('getStatus', {}, call));
  if (replicas > status.replicas) {
    // Without `ifLower`, the SCM refuses a count for which too few datanodes have registered.
    const args = { replicas, ifLower: isFounding && replicas <= (datanodes || FULL_SIZE) };
    await untilAvailable(context, (call) => scm.call('setReplicas', args, call));
  } else if (wanted !== undefined && wanted < status.replicas) {
    const what = `the cluster keeps ${status.replicas} replicas, and a start never lowers that`;
    const next = `Remove --replicas, or run \`kontiki-objectstore replicas ${wanted}\``;
    context.logger.log('warn', `${what}. ${next}`);
  }
}

/** The administrator's access key that a node returns from its start. */
export interface FirstKey extends Credentials {
  /** This start created it. */
  readonly isNew: boolean;
}

/** Creates what the options name, and returns the administrator's access key. */
export async function setUpContent(
  context: SetUpContext,
  store: ObjectStore,
  options: NodeOptions,
): Promise<FirstKey | undefined> {
  try {
    return await createContent(context, store, options);
  } catch (error) {
    if (!isStoreError(error) || !error.details['isReadOnlySite']) throw error;
    const what = `${problemOf(error)}, so the keys and buckets in its flags are not created`;
    context.logger.log('warn', `${what}. Restart the node after \`site promote\` to create them`);
    return await storedKey(context, store);
  }
}

async function createContent(
  context: SetUpContext,
  store: ObjectStore,
  options: NodeOptions,
): Promise<FirstKey | undefined> {
  const { client, signal } = context;
  const { declarations } = options;
  const accessKey = await (options.accessKey === undefined
    ? firstKey(context, store)
    : presetKey(context, options.accessKey));
  if (options.accessKey !== undefined && accessKey?.isNew) {
    await warnOfFormerKeys(context, store, accessKey.id);
  }
  if (declarations !== undefined) {
    const warn = (text: string): void => context.logger.log('warn', text);
    await untilAvailable(context, () => applyDeclarations(client.om, declarations, warn));
  }
  for (const bucket of options.buckets ?? []) {
    await untilAvailable(context, () => store.createBucket(bucket, { ifMissing: true, signal }));
  }
  if (declarations?.site !== undefined) await declareSite(context, store, declarations.site);
  return accessKey;
}

/** Whoever renames the preset key may believe that the former one has stopped working. */
async function warnOfFormerKeys(
  context: SetUpContext,
  { admin }: ObjectStore,
  presetId: string,
): Promise<void> {
  for (const { id, user, isAdmin } of await untilAvailable(context, () => admin.listAccessKeys())) {
    if (id === presetId || user !== DEFAULT_USER || !isAdmin) continue;
    const next = `If ${presetId} replaces it, run \`kontiki-objectstore key revoke ${id}\``;
    context.logger.log('warn', `the administrator's key ${id} still works. ${next}`);
  }
}

/** A secret whose master key is lost counts as unknown. */
function unlessSealed(error: unknown): undefined {
  if (isStoreError(error) && error.details['lacksMasterKey']) return undefined;
  throw error;
}

/** Creates the preset key, replacing its secret if that has changed. */
export async function presetKey(context: SetUpContext, given: Credentials): Promise<FirstKey> {
  const preset = await storePresetKey(context, cleanPresetKey(given), given.secret);
  if (preset.secret !== given.secret) {
    const done = 'the white space around the secret key (KONTIKI_SECRET_KEY) was removed';
    context.logger.log('warn', `${done}: clients must sign without it`);
  } else if (preset.secret !== withoutStraySpace(preset.secret)) {
    const found = 'the stored secret key begins or ends with white space, such as a line feed';
    context.logger.log('warn', `${found}: remove it from KONTIKI_SECRET_KEY and from the clients`);
  }
  return preset;
}

const secretReplaced = (id: string): string =>
  `the secret of the key ${id} is replaced with that of this start, on all nodes. If that is a ` +
  'mistake, start this node with the former secret';

/** A secret that is stored with its white space stays, because clients may sign with it. */
async function storePresetKey(
  context: SetUpContext,
  preset: Credentials,
  givenSecret: string,
): Promise<FirstKey> {
  const { om } = context.client;
  const key = { ...preset, user: DEFAULT_USER, isAdmin: true };
  return await untilAvailable(context, async (call) => {
    for (;;) {
      const args = { accessKeyId: key.id, volume: S3_VOLUME, isAsStored: true, ...CURRENT };
      const found = await om.call('lookup', args, call).catch(unlessSealed);
      const accessKey = found?.accessKey;
      if (accessKey?.secret === key.secret || accessKey?.secret === givenSecret) {
        return { id: key.id, secret: accessKey.secret, isNew: false };
      }
      try {
        // To revoke the key would also revoke its service accounts.
        const replaces = (found?.level ?? 1) >= 3 && accessKey?.isAdmin === true;
        if (!replaces && (found === undefined || accessKey))
          await om.call('revokeAccessKey', { id: key.id }, call);
        await om.call('createAccessKey', { key, ...(replaces && { replaces }) }, call);
        if (accessKey !== undefined) context.logger.log('warn', secretReplaced(key.id));
        return { ...preset, isNew: true };
      } catch (error) {
        // Another node is doing the same.
        if (!isStoreError(error, 'AccessKeyExists', 'NoSuchAccessKey')) throw error;
      }
    }
  });
}

/** Generates a key at the cluster's first start; later finds the oldest administrator's key. */
export async function firstKey(
  context: SetUpContext,
  store: Pick<ObjectStore, 'admin'>,
): Promise<FirstKey | undefined> {
  const generated = generateCredentials(context.runtime.random);
  const args = { key: { ...generated, user: DEFAULT_USER, isAdmin: true }, ifNone: true };
  const create = (call: CallOptions) =>
    context.client.om.call('createAccessKey', args, call).catch((error) => {
      if (isStoreError(error) && error.details['isReadOnlySite']) return { isCreated: false };
      throw error;
    });
  if ((await untilAvailable(context, create)).isCreated) return { ...generated, isNew: true };
  const key = await storedKey(context, store);
  return key && { ...key, isNew: key.id === generated.id };
}

/** The oldest administrator's key. */
function storedKey(
  context: SetUpContext,
  store: Pick<ObjectStore, 'admin'>,
): Promise<FirstKey | undefined> {
  return untilAvailable(context, async () => {
    const keys = (await store.admin.listAccessKeys()).filter(
      ({ isAdmin, policy }) => isAdmin && !policy,
    );
    const [oldest] = keys.sort((a, b) => a.createdMs - b.createdMs);
    if (oldest === undefined) return undefined;
    const key = await store.admin.getAccessKey(oldest.id).catch(unlessSealed);
    return key && { id: key.id, secret: key.secret, isNew: false };
  });
}

/** A full cluster is ready too: it reads and deletes. */
export async function untilWritable(context: SetUpContext): Promise<void> {
  try {
    await untilAvailable(context, (call) =>
      context.client.scm.call('writableContainers', {}, call),
    );
  } catch (error) {
    if (!isStoreError(error, 'ClusterFull')) throw error;
    context.logger.log('warn', error.message);
  }
}
