import * as v from 'valibot';
import { callback, checkOptions, flag, signal, text, texts } from '../../common/options.js';
import type { AccessKey } from '../../model/access/access-key.js';
import type { Group, NamedPolicy } from '../../model/access/identities.js';
import { keyPolicyText } from '../../model/access/named-policies.js';
import type { NodeRef } from '../../model/blocks.js';
import { cleanCredential } from '../../model/credentials.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { parseRedundancy, type Redundancy } from '../../model/redundancy.js';
import { AUDIT_QUERY } from '../../rpc/api/audit-api.js';
import { describeDoubt } from '../../rpc/api/clock-doubt.js';
import type { GroupApi } from '../../rpc/api/group-api.js';
import type { DiskReport } from '../../rpc/api/heartbeat-api.js';
import {
  type DiskOrder,
  manageDisk,
  type ScrubAction,
  writeOffDisk,
} from '../../rpc/api/node-api.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import type { WaitingEvent, WebhookStatus } from '../../rpc/api/protection-api.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import type { ServiceClient } from '../../rpc/control/service.js';
import { allAccessKeys, generateCredentials } from '../access/access-keys.js';
import { applyDeclarations } from '../access/apply-declarations.js';
import { type Declarations, named } from '../access/declarations.js';
import type { DeclaredWebhook } from '../access/declared-webhooks.js';
import {
  type AccessExplanation,
  type AccessQuestion,
  checkKeyCanWork,
  explainAccess,
} from '../access/explain.js';
import { allGroups, allPolicies } from '../access/identities.js';
import {
  findStoredKey,
  keptAttachments,
  omittedLimits,
  warnOfNewUser,
} from '../access/replaced-keys.js';
import type { Cluster } from '../cluster-client.js';
import { type FsckOptions, type FsckReport, fsck } from '../fsck/fsck.js';
import { type RepairOptions, type RepairReport, repair } from '../fsck/repair.js';
import { requireCurrentOm } from '../keys/protection.js';
import { ABORTABLE, type Abortable } from '../object-options.js';
import { itemsOf, PAGE_SIZE } from '../pages.js';
import { type ClusterStatus, readStatus } from '../status/status.js';
import { checkStop, type StopCheck } from '../status/stop-check.js';
import { type AuditReport, type AuditSearchOptions, searchAudit } from './audit.js';
import { backUpToDisks, type DiskBackupReport, metadataBackup } from './backup.js';
import { shortfallOf } from './redundancy.js';
import { checkDataWithout } from './removal-check.js';
import { type ScrubOptions, type ScrubReport, scrub } from './scrub.js';
import { SiteCopy } from './site.js';

/** The user and the limits of a new access key. */
export interface AccessKeyOptions {
  /** Owns the buckets that the key creates. If it has policies, they limit the key. */
  readonly user: string;
  /** Default: generated. */
  readonly id?: string | undefined;
  /** Default: generated. */
  readonly secret?: string | undefined;
  /** It may use every user's buckets, and administer the store in the console. */
  readonly isAdmin?: boolean | undefined;
  /** Limits it to reading. */
  readonly isReadOnly?: boolean | undefined;
  /** The only buckets that the key may use. */
  readonly buckets?: readonly string[] | 'all' | undefined;
  /**
   * With it, the key may do exactly what this allows, in any user's bucket. It is a document in
   * Amazon's language, or `readonly`, `writeonly` or `readwrite`.
   */
  readonly policy?: string | object | false | undefined;
  /**
   * Takes the place of a key with the same id. A limit of that key stays, unless it is given anew
   * or removed by `isReadOnly: false`, `buckets: 'all'` or `policy: false`.
   */
  readonly replace?: boolean | undefined;
  /** Is told if the key keeps a limit that is left out, or moves to another user. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** An access key as listings show it, without its secret. */
export type AccessKeyInfo = Omit<AccessKey, 'secret'>;

const REMOVALS = { isReadOnly: '--no-read-only', buckets: '--all-buckets', policy: '--no-policy' };
const FSCK_OPTIONS = { verify: flag, onProgress: callback, signal };

/** Operates a cluster. A node is named by its address, or by its id or the start of it. */
export class ClusterAdmin {
  /** Keeps a copy of the store at another site, or follows one. */
  readonly site: SiteCopy;
  readonly #cluster: Cluster;

  /** @internal */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.site = new SiteCopy(cluster);
  }

  /** For the commands that work below this interface. @internal */
  get cluster(): Cluster {
    return this.#cluster;
  }

  /** Returns within seconds, also when the OM or the SCM has no majority. */
  async status(options: Abortable = {}): Promise<ClusterStatus> {
    checkOptions('status', options, ABORTABLE);
    return await readStatus(this.#cluster, options.signal);
  }

  /** Finds recent records of the audit log, on all nodes. */
  async searchAudit(options: AuditSearchOptions = {}): Promise<AuditReport> {
    checkOptions('searchAudit', options, { ...AUDIT_QUERY, nodes: texts, signal });
    return await searchAudit(this.#cluster, options);
  }

  /** Checks that every block of every key has its replicas or pieces, and that none has leaked. */
  async fsck(options: FsckOptions = {}): Promise<FsckReport> {
    checkOptions('fsck', options, FSCK_OPTIONS);
    return await fsck(this.#cluster, options);
  }

  /**
   * Examines the store as `fsck` does. If `confirm` agrees, it then frees the space that no key
   * needs, and deletes the keys that are lost. It is refused while a node or a disk is away, and
   * while a key is lost only to read errors.
   */
  async repair(options: RepairOptions): Promise<RepairReport> {
    const own = { confirm: v.function(), recordsLosses: flag, acceptsReadErrors: flag };
    checkOptions('repair', options, { ...FSCK_OPTIONS, ...own });
    return await repair(this.#cluster, options);
  }

  /**
   * The bytes of a backup of the OM and the SCM, for `kontiki-objectstore restore --from`. It has
   * the secrets of the access keys. Do not pause for more than 30 seconds between two reads.
   */
  backup(options: Abortable = {}): AsyncGenerator<Uint8Array, void> {
    checkOptions('backup', options, ABORTABLE);
    return metadataBackup(this.#cluster, options.signal);
  }

  /** Makes now the backup that the store keeps on its own disks. */
  async backUpToDisks(options: Abortable = {}): Promise<DiskBackupReport> {
    checkOptions('backUpToDisks', options, ABORTABLE);
    return await backUpToDisks(this.#cluster, options.signal);
  }

  /**
   * Stops lifecycle rules and the freeing of space in the whole store. Clients can still delete and
   * overwrite keys, but the bytes stay, so that the restore of a backup finds them.
   */
  async freeze(): Promise<void> {
    await this.#cluster.om.call('setFrozen', { isFrozen: true });
    await this.#cluster.scm.call('setFrozen', { isFrozen: true });
  }

  /** Lets the store apply lifecycle rules and free space again. */
  async unfreeze(): Promise<void> {
    await this.#cluster.scm.call('setFrozen', { isFrozen: false });
    await this.#cluster.om.call('setFrozen', { isFrozen: false });
  }

  /** Creates a key for S3 and the console, and returns it with its secret. */
  async createAccessKey(options: AccessKeyOptions): Promise<Omit<AccessKey, 'createdMs'>> {
    const entries = { user: text, id: text, secret: text, isAdmin: flag, isReadOnly: flag };
    checkOptions('createAccessKey', options, {
      ...entries,
      buckets: v.optional(v.lazy((given) => (given === 'all' ? v.literal('all') : texts))),
      policy: v.optional(v.union([v.string(), v.looseObject({}), v.literal(false)])),
      replace: flag,
      onWarning: callback,
    });
    const generated = generateCredentials(this.#cluster.runtime.random);
    const { user, buckets, policy, replace, onWarning } = options;
    const id = cleanCredential('the id of the access key', options.id ?? generated.id);
    const secret = cleanCredential('the secret key', options.secret ?? generated.secret);
    const { om } = this.#cluster;
    const stored = replace ? await findStoredKey(om, id) : undefined;
    const kept = omittedLimits(stored, options, REMOVALS);
    const key = {
      ...kept.limits,
      id,
      secret,
      user,
      ...(options.isAdmin && { isAdmin: true }),
      ...(options.isReadOnly && { isReadOnly: true }),
      ...(buckets && buckets !== 'all' && { buckets }),
      ...(policy !== undefined && policy !== false && { policy: keyPolicyText(policy) }),
    };
    if (kept.words !== '') {
      onWarning?.(`the key ${id} keeps a limit that was left out. Remove it with ${kept.words}`);
    }
    await checkKeyCanWork(om, key);
    if (key.policy !== undefined || replace) await requireCurrentOm(om, 'this access key');
    await om.call('createAccessKey', { key, ...(replace && { replaces: true }) });
    keptAttachments(stored, key, onWarning);
    warnOfNewUser(stored, key, onWarning);
    return key;
  }

  /** All access keys, without their secrets. */
  listAccessKeys(): Promise<AccessKeyInfo[]> {
    return allAccessKeys(this.#cluster.om);
  }

  /** With its secret. */
  async getAccessKey(id: string): Promise<AccessKey> {
    const { accessKey } = await this.#cluster.om.call('lookup', {
      accessKeyId: id,
      isAsStored: true,
      volume: 's3v',
      ...CURRENT,
    });
    if (accessKey?.signIn) {
      throw new StoreError(
        'InvalidArgument',
        `${id} signs in, and has no secret: create a key for it`,
      );
    }
    if (accessKey !== undefined) return accessKey;
    throw new StoreError('NoSuchAccessKey', `there is no access key ${id}: list the keys`);
  }

  /** The groups of `mc admin`, each with the ids of its access keys. */
  async listGroups(): Promise<(Group & { readonly members: readonly string[] })[]> {
    const keys = await this.listAccessKeys();
    return (await allGroups(this.#cluster.om)).map((group) => ({
      ...group,
      members: keys.filter(({ groups }) => groups?.includes(group.name)).map(({ id }) => id),
    }));
  }

  /** The policies of `mc admin`, with the built-in ones. */
  listNamedPolicies(): Promise<NamedPolicy[]> {
    return allPolicies(this.#cluster.om);
  }

  /** Also revokes its service accounts. */
  async revokeAccessKey(id: string): Promise<void> {
    await this.#cluster.om.call('revokeAccessKey', { id });
  }

  /** Asks the function that decides for S3 and the console. */
  async explain(question: AccessQuestion): Promise<AccessExplanation> {
    const context = v.optional(v.record(v.string(), v.string()));
    checkOptions('explain', question, {
      accessKeyId: text,
      action: v.string(),
      bucket: text,
      key: text,
      context,
      allowAnonymousWrites: flag,
    });
    return await explainAccess(
      this.#cluster.om,
      question,
      this.#cluster.runtime.clock.wallTimeMs(),
    );
  }

  /**
   * Creates and updates what is declared, and returns the keys and buckets that have changed.
   * `onWarning` is told of what may not be meant, such as a limit that is left out and stays.
   */
  async declare(
    declarations: Declarations,
    options: { readonly onWarning?: ((text: string) => void) | undefined } = {},
  ): Promise<string[]> {
    checkOptions('declare', options, { onWarning: callback });
    const changed = await applyDeclarations(this.#cluster.om, declarations, options.onWarning);
    const { site } = declarations;
    if (site === undefined) return changed;
    const subject = 'the copy at another site';
    const isChanged = await this.site
      .declare(site)
      .catch((error) => Promise.reject(named(subject, error)));
    return isChanged ? [...changed, subject] : changed;
  }

  /** Adds a webhook, or changes the one of this name, which keeps its backlog. */
  async putWebhook(
    webhook: DeclaredWebhook,
    options: { readonly onWarning?: ((text: string) => void) | undefined } = {},
  ): Promise<void> {
    await this.declare({ webhooks: [webhook] }, options);
  }

  /** All webhooks with their backlogs, without their tokens. */
  async listWebhooks(): Promise<readonly WebhookStatus[]> {
    return (await this.#cluster.om.call('listWebhooks', {})).items;
  }

  /** The backlog of a webhook, oldest first. The events of a key that fails have a `failure`. */
  listWaitingEvents(name: string, options: Abortable = {}): AsyncGenerator<WaitingEvent> {
    checkOptions('listWaitingEvents', options, ABORTABLE);
    return itemsOf((last) => {
      const page = { name, after: last?.sequence ?? 0, limit: PAGE_SIZE };
      return this.#cluster.om.call('listWaitingEvents', page, options);
    });
  }

  /**
   * Takes up to 10,000 events out of a webhook's backlog, and returns how many were still in it.
   * The next event of each key is sent within 30 seconds.
   */
  async dropEvents(
    name: string,
    sequences: readonly number[],
    options: Abortable = {},
  ): Promise<number> {
    checkOptions('dropEvents', options, ABORTABLE);
    return (await this.#cluster.om.call('dropEvents', { name, sequences }, options)).dropped;
  }

  /** Is refused while events wait, unless they are to be dropped. Returns their number. */
  async removeWebhook(
    name: string,
    options: { readonly dropsBacklog?: boolean | undefined } = {},
  ): Promise<number> {
    checkOptions('removeWebhook', options, { dropsBacklog: flag });
    const args = { name, dropsBacklog: options.dropsBacklog ?? false };
    return (await this.#cluster.om.call('removeWebhook', args)).dropped;
  }

  /** From 1 to 3. Existing data is copied in the background; `status` warns until that is done. */
  async setReplicas(replicas: number): Promise<void> {
    await this.#cluster.scm.call('setReplicas', { replicas });
  }

  /**
   * Sets the policy of all buckets that have none of their own. It is refused if the nodes and
   * disks cannot hold it. Existing data is converted in the background; `status` shows how far.
   */
  async setRedundancy(policy: Redundancy, options: Abortable = {}): Promise<void> {
    checkOptions('setRedundancy', options, ABORTABLE);
    await this.#cluster.scm.call('setRedundancy', { policy: parseRedundancy(policy) }, options);
  }

  /**
   * Whether a node may be stopped or wiped now, without an outage and without a loss. With no
   * `node`, whether any one may. Ask before each step of a rolling restart.
   */
  async checkStop(
    options: Abortable & { readonly node?: string | undefined } = {},
  ): Promise<StopCheck> {
    checkOptions('checkStop', options, { ...ABORTABLE, node: text });
    const node = options.node === undefined ? undefined : await this.#find(options.node);
    return await checkStop(this.#cluster, node, options.signal);
  }

  /**
   * Stops waiting for a disk of a running node that is permanently lost, and returns the number of
   * containers that it held. Those that were open are closed from their other replicas.
   */
  async writeOffDisk(node: string, path: string): Promise<number> {
    const { connections, clusterId } = this.#cluster;
    const { address } = await this.#find(node);
    return await writeOffDisk(connections, { address, path }, { clusterId, timeoutMs: 30_000 });
  }

  /**
   * Starts to move the containers of a disk to the node's other disks, or with `cancel` puts the
   * disk back into use. The disk is empty when its `containersLeft` is 0, without `keepsData`.
   */
  async emptyDisk(
    node: string,
    path: string,
    options: Abortable & { readonly cancel?: boolean | undefined } = {},
  ): Promise<DiskReport> {
    checkOptions('emptyDisk', options, { ...ABORTABLE, cancel: flag });
    return await this.#manageDisk(node, { path, isEmptying: !options.cancel }, options);
  }

  /** The present state of a disk of a running node. */
  async getDisk(node: string, path: string, options: Abortable = {}): Promise<DiskReport> {
    checkOptions('getDisk', options, ABORTABLE);
    return await this.#manageDisk(node, { path }, options);
  }

  /**
   * Has datanodes read and verify all their blocks, in the background. One that does so goes on.
   */
  scrub(options: ScrubOptions = {}): Promise<ScrubReport> {
    return this.#scrub('scrub', 'start', options);
  }

  /** The progress of each datanode's scrub, and the result of its last one. */
  getScrub(options: ScrubOptions = {}): Promise<ScrubReport> {
    return this.#scrub('getScrub', 'show', options);
  }

  /** Stops a scrub that was started on demand. */
  cancelScrub(options: ScrubOptions = {}): Promise<ScrubReport> {
    return this.#scrub('cancelScrub', 'cancel', options);
  }

  /**
   * Begins a maintenance of one second to seven days, or sets a new end. Until then the node gets
   * no new data if the others suffice, and its replicas are not replaced while it is down. Ask
   * `checkStop` before you stop it.
   */
  async pauseNode(
    node: string,
    options: { readonly durationMs: number },
  ): Promise<{ untilMs: number }> {
    checkOptions('pauseNode', options, { durationMs: v.number() });
    const { id: nodeId } = await this.#find(node);
    return await this.#cluster.scm.call('pauseNode', { nodeId, durationMs: options.durationMs });
  }

  /** Ends a maintenance before its time. */
  async resumeNode(node: string): Promise<void> {
    await this.#cluster.scm.call('resumeNode', { nodeId: (await this.#find(node)).id });
  }

  /** Confirms that the clock of a single node is right after a jump, so that deletion resumes. */
  async acceptClock(): Promise<void> {
    const { doubt } = await this.#cluster.om.call('acceptClock', {});
    if (doubt === undefined) return;
    const { what, next } = describeDoubt(doubt);
    throw new StoreError('PreconditionFailed', `${what}. ${next}`);
  }

  /** Starts to move a node's data away. `status` shows it as decommissioned when that is done. */
  async decommissionNode(node: string): Promise<void> {
    const { scm } = this.#cluster;
    const { id: nodeId, address } = await this.#find(node);
    const storage = await scm.call('getStatus', {});
    const isInService = storage.nodes.some(
      (one) => one.id === nodeId && one.service === 'inService',
    );
    const short = isInService && shortfallOf(storage.redundancy?.policy, storage, nodeId);
    if (short) {
      const next = `Add a node first, or run \`kontiki-objectstore redundancy ${short.narrower}\``;
      throw new StoreError(
        'InvalidArgument',
        `${address} cannot be emptied: ${short.what}. ${next}`,
      );
    }
    await scm.call('decommissionNode', { nodeId });
  }

  /** Ends the decommissioning of a node, so that it takes data again. */
  async recommissionNode(node: string): Promise<void> {
    await this.#cluster.scm.call('recommissionNode', { nodeId: (await this.#find(node)).id });
  }

  /**
   * Takes a decommissioned or lost node out of the cluster, with its OM and SCM memberships. It
   * fails with `PreconditionFailed` if a key cannot be read without the node, unless you give
   * `acceptsLosses`. Until `status` offers the removal, that check takes as long as a quick `fsck`.
   */
  async removeNode(
    node: string,
    options: Abortable & { readonly acceptsLosses?: boolean | undefined } = {},
  ): Promise<void> {
    checkOptions('removeNode', options, { ...ABORTABLE, acceptsLosses: flag });
    const { om, scm } = this.#cluster;
    const [{ id: nodeId }, storage] = await this.#findWithStatus(node);
    const datanode = storage.nodes.find(({ id }) => id === nodeId);
    // Nothing changes unless every step is allowed. Release 0.1.0 cannot say so in advance.
    for (const group of [om, scm] as ServiceClient<GroupApi>[]) {
      await group.call('checkRemoval', { nodeId }).catch((error) => {
        if (!isStoreError(error, 'NotSupported')) throw error;
      });
    }
    if (datanode !== undefined) {
      if (!options.acceptsLosses) {
        await checkDataWithout(this.#cluster, datanode, storage, options.signal);
      }
      await scm.call('removeNode', { nodeId }).catch((error) => {
        // The attempt that a former leader did not answer has taken effect.
        if (!isStoreError(error, 'NoSuchNode')) throw error;
      });
    }
    await om.call('removeMember', { nodeId });
    await scm.call('removeMember', { nodeId });
  }

  async #manageDisk(node: string, order: DiskOrder, { signal }: Abortable): Promise<DiskReport> {
    const { connections, clusterId } = this.#cluster;
    const { address } = await this.#find(node);
    const options = { clusterId, timeoutMs: 30_000, signal };
    return await manageDisk(connections, { address, ...order }, options);
  }

  async #scrub(caller: string, action: ScrubAction, options: ScrubOptions): Promise<ScrubReport> {
    checkOptions(caller, options, { ...ABORTABLE, node: text });
    const node = options.node === undefined ? undefined : await this.#find(options.node);
    return await scrub(this.#cluster, action, node, options.signal);
  }

  async #find(name: string): Promise<NodeRef> {
    const [node] = await this.#findWithStatus(name);
    return node;
  }

  async #findWithStatus(name: string): Promise<[NodeRef, StorageStatus]> {
    const { om, scm } = this.#cluster;
    const [storage, ...groups] = await Promise.all([
      scm.call('getStatus', {}),
      scm.call('getMembers', {}),
      om.call('getMembers', {}),
    ]);
    const all = [...storage.nodes, ...groups.flatMap(({ members }) => members)];
    const matches = all.filter(({ id, address }) => address === name || id.startsWith(name));
    const [id, ...others] = new Set(matches.map((node) => node.id));
    if (id !== undefined && others.length === 0 && name !== '') {
      const address = matches[0]?.address ?? name;
      return [{ id, address }, storage];
    }
    const known = [...new Set(all.map((node) => `${node.address} (${node.id})`))].join(', ');
    const what = id === undefined ? 'no node' : 'more than one node';
    throw new StoreError('NoSuchNode', `${name} names ${what}; there are ${known}`);
  }
}
