/** What a change in the console does to a bucket, and what the user must be warned of. Pure. */

import type {
  DefaultRetention,
  EventRule,
  PublicAccessBlock,
  SettingChange,
} from 'kontiki-console';
import { isEventPattern } from '../client/keys/listening.js';
import { aclOf, isPlainAcl, isPublicGrant } from '../model/access/acl.js';
import { realNameOf } from '../model/access/decide.js';
import { bucketPolicyText } from '../model/access/named-policies.js';
import { isPublicPolicy, parsePolicy } from '../model/access/policy.js';
import { MAX_CORS_RULES, problemOfCorsRule } from '../model/cors.js';
import { StoreError } from '../model/errors.js';
import { MAX_EVENT_RULES } from '../model/events.js';
import type { BucketInfo, BucketSettings, CorsRule } from '../model/namespace.js';
import { parseRedundancy } from '../model/redundancy.js';
import { checkedTags, MAX_BUCKET_TAGS } from '../model/tags.js';
import { counted } from '../model/text.js';
import { changeRules, warningOf } from './lifecycle.js';

const MAX_RETENTION_DAYS = 36_500;
const MAX_RETENTION_YEARS = 100;

interface Plan {
  readonly set?: BucketSettings;
  readonly unset?: readonly (keyof BucketSettings)[];
  /** The change needs a confirmation of this. */
  readonly warning?: string | undefined;
}

export function hasPublicPolicy(bucket: BucketInfo): boolean {
  const { policy } = bucket;
  return policy !== undefined && isPublicPolicy(parsePolicy(policy, realNameOf(bucket)));
}

function hasPublicAcl(bucket: BucketInfo): boolean {
  return !bucket.publicAccessBlock?.ignorePublicAcls && aclOf(bucket).some(isPublicGrant);
}

/** Whether its ACL or its policy gives rights to callers whom it does not name. */
export function isPublic(bucket: BucketInfo): boolean {
  const isRestricted = bucket.publicAccessBlock?.restrictPublicBuckets;
  return hasPublicAcl(bucket) || (!isRestricted && hasPublicPolicy(bucket));
}

export function planChange(bucket: BucketInfo, change: SettingChange): Plan {
  switch (change.action) {
    case 'setPolicy':
      return planPolicy(bucket, change.policy);
    case 'removePublicGrants': {
      const grants = aclOf(bucket).filter((grant) => !isPublicGrant(grant));
      return { set: { isPublic: false, ...(!isPlainAcl(bucket.owner, grants) && { grants }) } };
    }
    case 'setPublicAccessBlock':
      return planBlock(bucket, change.block);
    case 'setVersioning':
      return { set: { versioning: change.versioning } };
    case 'addRule':
    case 'editRule':
    case 'enableRule':
    case 'disableRule':
    case 'deleteRule': {
      const { rules, changed } = changeRules(bucket.lifecycle ?? [], change);
      if (rules.length === 0) return { unset: ['lifecycle'] };
      return { set: { lifecycle: rules }, warning: changed && warningOf(changed, bucket.name) };
    }
    case 'setLock':
      return planLock(bucket, change.defaultRetention);
    case 'setEncryption':
      return change.isEncrypted ? { set: { isEncrypted: true } } : { unset: ['isEncrypted'] };
    case 'setRedundancy':
      return change.policy === null
        ? { unset: ['redundancy'] }
        : { set: { redundancy: parseRedundancy(change.policy) } };
    case 'setCors':
      return planCors(change.rules);
    case 'addEventRule':
      return planEventRule(bucket, change.rule);
    case 'deleteEventRule': {
      const notifications = (bucket.notifications ?? []).toSpliced(change.index, 1);
      return notifications.length > 0 ? { set: { notifications } } : { unset: ['notifications'] };
    }
    case 'setTags': {
      const tags = checkedTags(change.tags, MAX_BUCKET_TAGS);
      return tags.length > 0 ? { set: { tags } } : { unset: ['tags'] };
    }
    case 'setQuota': {
      const { bytes, objects: keys } = change.quota;
      if (bytes === null && keys === null) return { unset: ['quota'] };
      return {
        set: { quota: { ...(bytes !== null && { bytes }), ...(keys !== null && { keys }) } },
      };
    }
    default:
      return change satisfies never;
  }
}

const invalid = (message: string): StoreError => new StoreError('InvalidArgument', message);

function planCors(cors: readonly CorsRule[]): Plan {
  if (cors.length > MAX_CORS_RULES)
    throw invalid(`there may be ${MAX_CORS_RULES} rules: delete one`);
  for (const rule of cors) {
    const { allowedOrigins, allowedMethods } = rule;
    if (allowedOrigins.length === 0 || allowedMethods.length === 0) {
      throw invalid('a rule needs an origin and a method: give at least one of each');
    }
    const problem = problemOfCorsRule(rule);
    if (problem !== undefined) throw invalid(problem);
    // S3 returns the rules as XML.
    if (/\p{Cc}/u.test(Object.values(rule).join())) throw invalid('a rule has a control character');
  }
  return cors.length > 0 ? { set: { cors } } : { unset: ['cors'] };
}

function planEventRule({ notifications = [] }: BucketInfo, rule: EventRule): Plan {
  const { webhook, events, prefix, suffix } = rule;
  if (events.length === 0 || !events.every(isEventPattern)) {
    throw invalid('a rule needs events that this store has: choose at least one');
  }
  if (notifications.length >= MAX_EVENT_RULES) {
    throw invalid(`there may be ${MAX_EVENT_RULES} rules: delete one`);
  }
  let number = 1;
  while (notifications.some(({ id }) => id === `rule-${number}`)) number++;
  const filter = { ...(prefix && { prefix }), ...(suffix && { suffix }) };
  const added = { id: `rule-${number}`, webhook, events, ...filter };
  return { set: { notifications: [...notifications, added] } };
}

function planPolicy(bucket: BucketInfo, given: string | null): Plan {
  const { name } = bucket;
  // A `Deny` of the former policy may have been all that kept the public out.
  const ofAcl =
    bucket.policy !== undefined && hasPublicAcl(bucket)
      ? `The ACL of ${name} is public, and its present policy will no longer limit that.`
      : undefined;
  if (given === null) return { unset: ['policy'], warning: ofAcl };
  const policy = bucketPolicyText(given, name);
  if (!hasPublicPolicy({ ...bucket, policy })) return { set: { policy }, warning: ofAcl };
  const what = given === 'download' ? 'download every object' : 'do what the policy allows to all';
  const warning = `This makes ${name} public: anyone who reaches the store can ${what}.`;
  return { set: { policy }, warning };
}

/** Single objects may be public too, which the bucket does not show. */
function planBlock(bucket: BucketInfo, block: PublicAccessBlock): Plan {
  const before = bucket.publicAccessBlock;
  const isLifted =
    (before?.ignorePublicAcls && !block.ignorePublicAcls) ||
    (before?.restrictPublicBuckets && !block.restrictPublicBuckets);
  const warning = isLifted
    ? `This can make ${bucket.name} public: its policy and all ACLs in it apply again.`
    : undefined;
  return Object.values(block).includes(true)
    ? { set: { publicAccessBlock: block }, warning }
    : { unset: ['publicAccessBlock'], warning };
}

function planLock(bucket: BucketInfo, retention: DefaultRetention | null): Plan {
  const { mode, days, years = 1 } = retention ?? {};
  if ((days ?? years) < 1 || (days ?? 0) > MAX_RETENTION_DAYS || years > MAX_RETENTION_YEARS) {
    const range = `1 to ${MAX_RETENTION_DAYS} days, or 1 to ${MAX_RETENTION_YEARS} years`;
    throw new StoreError('InvalidArgument', `a retention lasts ${range}: correct its length`);
  }
  const length = days === undefined ? counted(years, 'year') : counted(days, 'day');
  const warnings = [
    bucket.objectLock === undefined &&
      `Object lock and versioning can never be turned off again in ${bucket.name}.`,
    mode === 'COMPLIANCE' &&
      `In compliance mode not even an administrator can delete a new version for ${length}.`,
  ].filter((text) => text !== false);
  return {
    set: { objectLock: retention === null ? {} : { defaultRetention: retention } },
    warning: warnings.length === 0 ? undefined : warnings.join(' '),
  };
}
