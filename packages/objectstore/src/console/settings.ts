/** The settings of a bucket, as one access key may read and change them. */

import { createHash } from 'node:crypto';
import {
  ConsoleError,
  type Setting,
  type SettingChange,
  type SettingRequest,
  type BucketSettings as SettingsView,
} from 'kontiki-console';
import { checkBucketPolicy } from '../client/access/policy-checks.js';
import { checkedBucketPolicy } from '../client/admin/redundancy.js';
import type { ClusterClient } from '../client/cluster-client.js';
import { requireCurrentOm } from '../client/keys/protection.js';
import type { AccessKey } from '../model/access/access-key.js';
import { aclOf, isPublicGrant } from '../model/access/acl.js';
import type { Action } from '../model/access/actions.js';
import { isUnlimited } from '../model/access/rights.js';
import { StoreError } from '../model/errors.js';
import type { BucketInfo } from '../model/namespace.js';
import type { Authorizer } from './authorizer.js';
import { viewOf } from './lifecycle.js';
import { hasPublicPolicy, planChange } from './setting-changes.js';

type Name = keyof SettingsView;
type Values = { readonly [Key in Name]: NonNullable<SettingsView[Key]>['value'] };

/** The actions of S3 that read and change each setting. S3 has none for the last two. */
const ACTIONS: Readonly<Record<Name, readonly [read: Action, change?: Action]>> = {
  policy: ['GetBucketPolicy', 'PutBucketPolicy'],
  acl: ['GetBucketAcl', 'PutBucketAcl'],
  publicAccessBlock: ['GetBucketPublicAccessBlock', 'PutBucketPublicAccessBlock'],
  versioning: ['GetBucketVersioning', 'PutBucketVersioning'],
  lifecycle: ['GetLifecycleConfiguration', 'PutLifecycleConfiguration'],
  lock: ['GetBucketObjectLockConfiguration', 'PutBucketObjectLockConfiguration'],
  encryption: ['GetEncryptionConfiguration', 'PutEncryptionConfiguration'],
  cors: ['GetBucketCORS', 'PutBucketCORS'],
  events: ['GetBucketNotification', 'PutBucketNotification'],
  tags: ['GetBucketTagging', 'PutBucketTagging'],
  // Whoever sees the usage of a bucket sees its quota.
  quota: ['GetBucketVersioning'],
  redundancy: ['GetBucketVersioning'],
};

const CHANGED: Readonly<Record<SettingChange['action'], Name>> = {
  setPolicy: 'policy',
  removePublicGrants: 'acl',
  setPublicAccessBlock: 'publicAccessBlock',
  setVersioning: 'versioning',
  addRule: 'lifecycle',
  editRule: 'lifecycle',
  enableRule: 'lifecycle',
  disableRule: 'lifecycle',
  deleteRule: 'lifecycle',
  setLock: 'lock',
  setEncryption: 'encryption',
  setCors: 'cors',
  addEventRule: 'events',
  deleteEventRule: 'events',
  setTags: 'tags',
  setQuota: 'quota',
  setRedundancy: 'redundancy',
};

const NO_BLOCK = {
  blockPublicAcls: false,
  ignorePublicAcls: false,
  blockPublicPolicy: false,
  restrictPublicBuckets: false,
};

function valuesOf(bucket: BucketInfo): Values {
  const { policy, objectLock, quota } = bucket;
  return {
    policy: policy === undefined ? null : { text: policy, isPublic: hasPublicPolicy(bucket) },
    acl: aclOf(bucket).map((grant) => ({
      grantee: grant.group ?? grant.user ?? '',
      isGroup: grant.group !== undefined,
      isPublic: isPublicGrant(grant),
      permission: grant.permission,
    })),
    publicAccessBlock: bucket.publicAccessBlock ?? NO_BLOCK,
    versioning: bucket.versioning ?? null,
    lifecycle: (bucket.lifecycle ?? []).map(viewOf),
    lock: objectLock ? { defaultRetention: objectLock.defaultRetention ?? null } : null,
    encryption: bucket.isEncrypted ?? false,
    quota: { bytes: quota?.bytes ?? null, objects: quota?.keys ?? null },
    redundancy: bucket.redundancy ?? null,
    cors: bucket.cors ?? [],
    events: (bucket.notifications ?? []).map(({ webhook, events, prefix = '', suffix = '' }) => ({
      webhook,
      events,
      prefix,
      suffix,
    })),
    tags: bucket.tags ?? [],
  };
}

/** It also differs for a later bucket of the same name. */
const revisionOf = ({ id }: BucketInfo, value: unknown): string =>
  createHash('sha256')
    .update(JSON.stringify([id, value]))
    .digest('base64url');

const isAdministrator = (key: AccessKey): boolean => key.isAdmin === true && isUnlimited(key);

/** For the settings that decide how much of the disks a bucket takes. */
export function requireAdministrator(key: AccessKey, setting: string): void {
  if (isAdministrator(key)) return;
  throw new StoreError('AccessDenied', `${setting} needs an administrator's key without limits`);
}

export class Settings {
  readonly #cluster: Pick<ClusterClient, 'om' | 'scm' | 'bucketDefaults'>;
  readonly #access: Authorizer;

  constructor(cluster: Pick<ClusterClient, 'om' | 'scm' | 'bucketDefaults'>, access: Authorizer) {
    this.#cluster = cluster;
    this.#access = access;
  }

  async read(bucketName: string): Promise<SettingsView> {
    const { bucket } = await this.#access.lookUp({ bucket: bucketName });
    const values = valuesOf(bucket);
    const settingOf = <Key extends Name>(name: Key): Setting<Values[Key]> | null => {
      const [read, change] = ACTIONS[name];
      if (!this.#access.may(read, { bucket })) return null;
      const canChange = change
        ? this.#access.may(change, { bucket })
        : isAdministrator(this.#access.key);
      return { value: values[name], canChange, revision: revisionOf(bucket, values[name]) };
    };
    const settings = {
      policy: settingOf('policy'),
      acl: settingOf('acl'),
      publicAccessBlock: settingOf('publicAccessBlock'),
      versioning: settingOf('versioning'),
      lifecycle: settingOf('lifecycle'),
      lock: settingOf('lock'),
      encryption: settingOf('encryption'),
      quota: settingOf('quota'),
      redundancy: settingOf('redundancy'),
      cors: settingOf('cors'),
      events: settingOf('events'),
      tags: settingOf('tags'),
    };
    if (Object.values(settings).some((setting) => setting !== null)) return settings;
    const what = 'This access key may not read any setting of the bucket';
    throw new ConsoleError('Forbidden', `${what}. Use its owner's access key.`);
  }

  /** With a `warning`, nothing has changed. */
  async change(request: SettingRequest): Promise<{ warning?: string }> {
    const { om, bucketDefaults } = this.#cluster;
    const { change } = request;
    const name = CHANGED[change.action];
    // A change rests on what is there, so it takes the right to read that as well.
    const { bucket, ref } = await this.#access.open(ACTIONS[name][0], { bucket: request.bucket });
    this.#authorize(change, bucket);
    if (request.revision !== revisionOf(bucket, valuesOf(bucket)[name])) {
      const next = 'Look at it again, and repeat your change.';
      throw new ConsoleError('Conflict', `This setting has changed since you read it. ${next}`);
    }
    const { warning, ...update } = planChange(bucket, change);
    await requireCurrentOm(om, 'a change of settings');
    if (update.set?.policy) await checkBucketPolicy(om, update.set.policy, bucket);
    if (warning !== undefined && !request.confirm) return { warning };
    if (update.set?.isEncrypted) await om.call('prepareEncryption', {});
    await checkedBucketPolicy(this.#cluster, update.set?.redundancy);
    await om.call('updateBucket', { ...ref, ...update });
    bucketDefaults.forget();
    return {};
  }

  #authorize(change: SettingChange, bucket: BucketInfo): void {
    const removesPolicy = change.action === 'setPolicy' && change.policy === null;
    const action = removesPolicy ? 'DeleteBucketPolicy' : ACTIONS[CHANGED[change.action]][1];
    if (action !== undefined) this.#access.authorize(action, { bucket });
    else
      requireAdministrator(
        this.#access.key,
        change.action === 'setQuota' ? 'a quota' : 'a redundancy policy',
      );
  }
}
