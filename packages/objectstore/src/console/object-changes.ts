/** The tags, the retention and the legal hold of an object's current version. */
import { hash } from 'node:crypto';
import type { ObjectChange, ObjectReport } from 'kontiki-console';
import type { ClusterClient } from '../client/cluster-client.js';
import type { Action } from '../model/access/actions.js';
import { StoreError } from '../model/errors.js';
import { DAY_MS } from '../model/lifecycle.js';
import type { BucketInfo } from '../model/namespace.js';
import { isSnapshotPath } from '../model/snapshots.js';
import { checkedTags } from '../model/tags.js';
import type { FoundKey } from '../rpc/api/om-api.js';
import type { Authorizer, Subject } from './authorizer.js';
import { missing } from './errors.js';
import { offers } from './offers.js';

type Change = Exclude<ObjectChange, { action: 'restore' | 'rename' }>;
type Shown = Pick<
  NonNullable<ObjectReport['current']>,
  'tags' | 'retention' | 'hasLegalHold' | 'revision' | 'editable'
>;

/** A page edits only what it can show. */
const PARTS = [
  ['tags', 'GetObjectTagging', 'PutObjectTagging'],
  ['retention', 'GetObjectRetention', 'PutObjectRetention'],
  ['legalHold', 'GetObjectLegalHold', 'PutObjectLegalHold'],
  ['bypass', 'GetObjectRetention', 'BypassGovernanceRetention'],
] as const;

/** As far as the access key may read them. The revision tells nothing further. */
export function changeablePartsOf(access: Authorizer, bucket: BucketInfo, object: FoundKey): Shown {
  const { key, objectId, tags = [], lock: { retention, hasLegalHold } = {} } = object;
  const may = (action: Action): boolean => access.may(action, { bucket, key, object });
  const shown = {
    tags: may('GetObjectTagging') ? tags : [],
    ...(retention && may('GetObjectRetention') && { retention }),
    ...(hasLegalHold && may('GetObjectLegalHold') && { hasLegalHold }),
  };
  const editable = (isSnapshotPath(bucket, key) ? [] : PARTS)
    .filter(([name, read]) => (name === 'tags' || bucket.objectLock) && may(read))
    .flatMap(([name, , write]) => (may(write) || offers(access, write, bucket, key) ? name : []));
  return { ...shown, editable, revision: hash('md5', JSON.stringify([objectId, shown])) };
}

function needsOf(change: Change, nowMs: number): [Action[], Subject] {
  if (change.action === 'setTags')
    return [['PutObjectTagging'], { tags: checkedTags(change.tags) }];
  if (change.action === 'setLegalHold') {
    return [
      ['PutObjectLegalHold'],
      { values: { 's3:object-lock-legal-hold': change.isOn ? 'ON' : 'OFF' } },
    ];
  }
  const actions: Action[] = change.bypass
    ? ['PutObjectRetention', 'BypassGovernanceRetention']
    : ['PutObjectRetention'];
  if (change.retention === null) return [actions, {}];
  const { mode, untilMs } = change.retention;
  if (untilMs <= nowMs)
    throw new StoreError('InvalidArgument', 'the retention must end in the future');
  const values = {
    's3:object-lock-mode': mode,
    's3:object-lock-retain-until-date': new Date(untilMs).toISOString(),
    's3:object-lock-remaining-retention-days': `${Math.ceil((untilMs - nowMs) / DAY_MS)}`,
  };
  return [actions, { values }];
}

export async function changeObject(
  { om, runtime }: Pick<ClusterClient, 'om' | 'runtime'>,
  access: Authorizer,
  change: Change,
): Promise<void> {
  const { key } = change;
  const { bucket, ref, object } = await access.lookUp(change);
  const [actions, subject] = needsOf(change, runtime.clock.wallTimeMs());
  for (const action of actions) access.authorize(action, { ...subject, bucket, key, object });
  if (object === undefined) throw missing(change);
  if (changeablePartsOf(access, bucket, object).revision !== change.revision) {
    throw new StoreError(
      'PreconditionFailed',
      'the object has changed since the page read it: look at it again',
    );
  }
  const version = { ...ref, key, versionId: object.versionId };
  if (change.action === 'setTags') {
    await om.call('updateKey', { ...version, tags: change.tags, ifObjectId: object.objectId });
  } else if (change.action === 'setLegalHold') {
    await om.call('setLock', { ...version, hasLegalHold: change.isOn });
  } else {
    await om.call('setLock', {
      ...version,
      retention: change.retention,
      bypassesGovernance: change.bypass ?? false,
    });
  }
}
