/** A notification rule that was set through a link names the link in its events (spec: O-58c). */
import type { Reader } from '../../db/types.js';
import type { BucketName, NotificationRule } from '../../model/namespace.js';
import { endOfLinks, findBucket } from './buckets.js';
import type { Bucket } from './tables.js';

const textOf = ({ id, webhook, events, prefix = '', suffix = '' }: NotificationRule): string =>
  JSON.stringify([id, webhook, events, prefix, suffix]);

const linkOf = ({ ruleLinks }: Bucket, at: number) => ruleLinks?.find(({ rule }) => rule === at);

/**
 * The changed bucket, whose new rules have the name that the caller has used. Tools add a rule by
 * writing back all others, so a rule that is unchanged keeps its name.
 */
export function withRuleLinks(before: Bucket, changed: Bucket, used: BucketName): Bucket {
  if (changed.notifications === before.notifications) return changed;
  const { ruleLinks: _, ...bucket } = changed;
  const isLink = used.volume !== bucket.volume || used.bucket !== bucket.name;
  const former = before.notifications?.map(textOf) ?? [];
  const ruleLinks = (bucket.notifications ?? []).flatMap((one, rule) => {
    const at = former.indexOf(textOf(one));
    const link = at < 0 ? isLink && used : linkOf(before, at);
    return link ? [{ rule, volume: link.volume, bucket: link.bucket }] : [];
  });
  return ruleLinks.length === 0 ? bucket : { ...bucket, ruleLinks };
}

/** The link of a rule while it leads to this bucket, and otherwise the bucket itself. */
export function bucketNamedBy(reader: Reader, bucket: Bucket, rule: NotificationRule): Bucket {
  const name = linkOf(bucket, bucket.notifications?.indexOf(rule) ?? -1);
  const link = name && findBucket(reader, name.volume, name.bucket);
  if (link === undefined) return bucket;
  const end = endOfLinks(reader, link);
  return end.kind === 'bucket' && end.real.id === bucket.id ? link : bucket;
}
