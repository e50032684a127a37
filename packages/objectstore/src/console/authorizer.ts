import type { ObjectName } from 'kontiki-console';
import { HeldRights } from '../client/access/held-rights.js';
import type { ClusterClient } from '../client/cluster-client.js';
import { ACTIONS, type Action, forVersion } from '../model/access/actions.js';
import { type ConditionKey, parseKey, type RequestValues } from '../model/access/condition-keys.js';
import { type AccessRequest, type Decision, decideAccess } from '../model/access/decide.js';
import type { EffectiveKey } from '../model/access/identities.js';
import { decideRead } from '../model/access/rights.js';
import type { AuditedObject } from '../model/audit.js';
import { StoreError } from '../model/errors.js';
import { type BucketInfo, type Pairs, S3_VOLUME } from '../model/namespace.js';
import {
  type BucketRef,
  type Caller,
  CURRENT,
  callerOf,
  type FoundKey,
} from '../rpc/api/om-api.js';
import type { AuditNotes } from './audit.js';

/** The browser's connection, for the conditions of policies and the audit log. */
export interface Client {
  readonly address?: string | undefined;
  readonly isSecure?: boolean | undefined;
  readonly userAgent?: string | undefined;
  readonly referer?: string | undefined;
  readonly isGone?: (() => boolean) | undefined;
  readonly notes?: AuditNotes | undefined;
}

export type Subject = Pick<AccessRequest, 'bucket' | 'key' | 'object'> & {
  /** Those that the object gets. */
  readonly tags?: Pairs | undefined;
  readonly values?: { readonly [Key in ConditionKey]?: string | undefined };
};

type Target = Partial<ObjectName> & { readonly bucket: string };

export interface Found {
  readonly bucket: BucketInfo;
  /** With it, the OM refuses a call if the bucket was replaced or the key revoked meanwhile. */
  readonly ref: BucketRef;
  readonly object: FoundKey | undefined;
}

/** Decides on one request of an access key, as S3 would. */
export class Authorizer {
  readonly key: EffectiveKey;
  readonly caller: Caller;
  readonly #cluster: Pick<ClusterClient, 'om' | 'runtime'>;
  readonly #client: Client;

  constructor(cluster: Pick<ClusterClient, 'om' | 'runtime'>, key: EffectiveKey, client: Client) {
    this.key = key;
    this.caller = callerOf(key);
    this.#cluster = cluster;
    this.#client = client;
  }

  /** Adds to the objects in the request's audit record. */
  noteObjects(objects: readonly AuditedObject[]): void {
    const { notes } = this.#client;
    if (notes !== undefined) notes.objects = [...(notes.objects ?? []), ...objects];
  }

  may(action: Action, subject: Subject): boolean {
    return this.decide(action, subject).isAllowed;
  }

  decide(action: Action, subject: Subject): Decision {
    return decideAccess(this.#requestOf(action, subject));
  }

  authorize(
    action: Action,
    subject: Subject,
    decide = ACTIONS[action].isWrite ? decideAccess : decideRead,
  ): HeldRights {
    const request = this.#requestOf(action, subject);
    const { isAllowed, reason } = decide(request);
    if (!isAllowed) throw new StoreError('AccessDenied', reason);
    const rights = new HeldRights(this.#cluster);
    rights.add(request);
    return rights;
  }

  /** Finds a bucket or an object, and authorizes `action` on it. */
  async open(
    action: Action,
    target: Target,
    { withBlocks = false, values = {} }: Pick<Subject, 'values'> & { withBlocks?: boolean } = {},
  ): Promise<Found & { readonly rights: HeldRights }> {
    const { key, versionId } = target;
    const found = await this.lookUp(target, withBlocks);
    const rights = this.authorize(forVersion(action, versionId), {
      bucket: found.bucket,
      key,
      object: found.object,
      values: { ...values, 's3:VersionId': versionId },
    });
    return { ...found, rights };
  }

  /** It authorizes nothing. */
  async lookUp({ bucket: name, key, versionId }: Target, withBlocks = false): Promise<Found> {
    const where = { volume: S3_VOLUME, bucket: name };
    const what = { ...(key && { key }), ...(versionId && { versionId }), withBlocks };
    const found = await this.#cluster.om.call('lookup', { ...where, ...what, ...CURRENT });
    const { bucket } = found;
    if (bucket === undefined) {
      throw new StoreError('NoSuchBucket', `there is no bucket ${name}: choose one from the list`);
    }
    const object = found.key?.isDeleteMarker || found.key?.isDirectory ? undefined : found.key;
    // Only the events of a bucket use the address.
    const { address: sourceIp } = this.#client;
    const source = bucket.notifications && sourceIp !== undefined && { sourceIp };
    return { bucket, object, ref: { ...where, bucketId: bucket.id, ...this.caller, ...source } };
  }

  #requestOf(action: Action, subject: Subject): AccessRequest {
    return { ...subject, principal: this.key, action, values: this.valuesOf(subject) };
  }

  valuesOf({ values = {}, tags = [] }: Subject): RequestValues {
    const nowMs = this.#cluster.runtime.clock.wallTimeMs();
    const all: typeof values = {
      'aws:UserAgent': this.#client.userAgent,
      'aws:Referer': this.#client.referer,
      'aws:SourceIp': this.#client.address,
      'aws:SecureTransport': `${this.#client.isSecure ?? false}`,
      'aws:CurrentTime': new Date(nowMs).toISOString(),
      'aws:EpochTime': `${Math.floor(nowMs / 1000)}`,
      ...values,
    };
    return (name) => {
      const { key, tag } = parseKey(name) ?? {};
      if (key === 's3:RequestObjectTagKeys') return tags.map(([one]) => one);
      if (key === 's3:RequestObjectTag/')
        return tags.flatMap(([one, value]) => (one === tag ? [value] : []));
      return key && [all[key] ?? []].flat();
    };
  }
}

export const listingValues = (
  prefix: string,
  limit: number,
  delimiter?: string,
): Pick<Subject, 'values'> => ({
  values: { 's3:prefix': prefix, 's3:delimiter': delimiter, 's3:max-keys': `${limit}` },
});
