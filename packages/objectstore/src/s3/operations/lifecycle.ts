/** The lifecycle configuration of a bucket. The OM applies it. */
import { DAY_MS, LIFECYCLE_LIMITS } from '../../model/lifecycle.js';
import type { LifecycleRule } from '../../model/namespace.js';
import { readXml } from '../body/transfer.js';
import { type BucketCall, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import { isoDate, parseIsoDate } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import { LIFECYCLE, type LIFECYCLE_RULE } from '../xml/documents.js';
import { malformedXml, type ValueOf } from '../xml/shape.js';
import { element, leaf, root } from '../xml/write.js';
import { tagsOf, tagsXml } from './tagging.js';

const { rules: MAX_RULES, idCharacters: MAX_ID_CHARACTERS } = LIFECYCLE_LIMITS;
const { days: MAX_DAYS, newerVersions: MAX_NEWER_VERSIONS } = LIFECYCLE_LIMITS;
const ACTIONS = ['Expiration', 'NoncurrentVersionExpiration', 'AbortIncompleteMultipartUpload'];
/** Amazon's default. Terraform waits until it reads this back. */
const MINIMUM_SIZE = ['x-amz-transition-default-minimum-object-size', 'all_storage_classes_128K'];

export function getBucketLifecycle({ bucket }: BucketCall): Reply {
  if (bucket.lifecycle === undefined) {
    throw new S3Error('NoSuchLifecycleConfiguration', 'The bucket has no lifecycle configuration.');
  }
  return {
    headers: MINIMUM_SIZE,
    xml: root('LifecycleConfiguration', bucket.lifecycle.map(ruleXml)),
  };
}

export async function putBucketLifecycle(call: BucketCall): Promise<Reply> {
  const rules = (await readXml(call, LIFECYCLE)).Rule;
  if (rules.length > MAX_RULES) {
    throw invalidArgument('Rule', `There may be at most ${MAX_RULES} lifecycle rules.`);
  }
  const newId = (): string => Buffer.from(call.services.runtime.random.bytes(16)).toString('hex');
  const lifecycle = rules.map((rule) => parseRule(rule, rule.ID || newId()));
  if (new Set(lifecycle.map(({ id }) => id)).size < lifecycle.length) {
    throw invalidArgument('ID', 'Two rules have the same ID.');
  }
  await call.om.call('updateBucket', { ...refOf(call), set: { lifecycle } });
  return { headers: MINIMUM_SIZE };
}

type Rule = ValueOf<typeof LIFECYCLE_RULE>;
type Predicates = NonNullable<NonNullable<Rule['Filter']>['And']>;

export function parseRule(xml: Rule, id: string): LifecycleRule {
  if (id.length > MAX_ID_CHARACTERS) {
    throw invalidArgument('ID', `The ID of a rule has at most ${MAX_ID_CHARACTERS} characters.`);
  }
  const { NoncurrentVersionExpiration: noncurrent, AbortIncompleteMultipartUpload: abort } = xml;
  if (!xml.Expiration && !noncurrent && !abort) {
    throw new S3Error('InvalidRequest', `A rule needs at least one of ${ACTIONS.join(', ')}.`);
  }
  const rule = compact({
    id,
    isEnabled: xml.Status === 'Enabled',
    filter: parseFilter(xml),
    expiration: xml.Expiration && parseExpiration(xml.Expiration),
    noncurrentExpiration: noncurrent && parseNoncurrent(noncurrent),
    abortUploadsAfterDays: abort && positive('DaysAfterInitiation', abort.DaysAfterInitiation),
  });
  const { tags, sizeGreaterThan, sizeLessThan } = rule.filter;
  const needsObject = (tags ?? sizeGreaterThan ?? sizeLessThan) !== undefined;
  if (needsObject && (abort || rule.expiration?.expiredDeleteMarker)) {
    const message = 'Uploads and delete markers have no tags and no size. Filter them by prefix.';
    throw new S3Error('InvalidRequest', message);
  }
  return rule;
}

function positive<Value extends number | undefined>(name: string, value: Value, most = MAX_DAYS) {
  if (value === undefined || (value >= 1 && value <= most)) return value;
  throw invalidArgument(name, `${name} must be from 1 to ${most}.`);
}

function countOf({ Tag, Prefix, ObjectSizeGreaterThan, ObjectSizeLessThan }: Predicates): number {
  const others = [Prefix, ObjectSizeGreaterThan, ObjectSizeLessThan];
  return Tag.length + others.filter((one) => one !== undefined).length;
}

function parseFilter({ Filter: filter, Prefix: prefix }: Rule): LifecycleRule['filter'] {
  // A rule that has lost its filter must not expire the whole bucket.
  if ((filter === undefined) === (prefix === undefined)) {
    throw malformedXml('a Rule has either a Prefix or a Filter, which may be empty');
  }
  if (filter === undefined) return compact({ form: 'prefix', prefix });
  const { And: and } = filter;
  if (countOf(filter) > (and === undefined ? 1 : 0)) {
    throw malformedXml('several predicates need an And around them');
  }
  if (and !== undefined && countOf(and) === 0) throw malformedXml('And is empty');
  const holder = and ?? filter;
  const tags = tagsOf(holder.Tag);
  const { ObjectSizeGreaterThan: sizeGreaterThan, ObjectSizeLessThan: sizeLessThan } = holder;
  const least = sizeGreaterThan ?? 0;
  if (least < 0 || (sizeLessThan !== undefined && sizeLessThan <= least)) {
    throw invalidArgument('Filter', 'No object can have a size in the range of this filter.');
  }
  return compact({
    form: and === undefined ? 'filter' : 'and',
    prefix: holder.Prefix,
    tags: tags.length > 0 ? tags : undefined,
    sizeGreaterThan,
    sizeLessThan,
  });
}

function parseExpiration(xml: NonNullable<Rule['Expiration']>) {
  const { Date: date, ExpiredObjectDeleteMarker: expiredDeleteMarker } = xml;
  const days = positive('Days', xml.Days);
  const actions = [date, days, expiredDeleteMarker || undefined].filter((one) => one !== undefined);
  if ((date ?? days ?? expiredDeleteMarker) === undefined || actions.length > 1) {
    throw malformedXml('an Expiration has one of Days, Date and ExpiredObjectDeleteMarker');
  }
  const dateMs = date === undefined ? undefined : (parseIsoDate(date) ?? -1);
  if (dateMs !== undefined && (dateMs < 0 || dateMs % DAY_MS !== 0)) {
    throw invalidArgument('Date', 'Date must be midnight UTC, such as 2030-01-31T00:00:00Z.');
  }
  return compact({ days, dateMs, expiredDeleteMarker });
}

function parseNoncurrent(xml: NonNullable<Rule['NoncurrentVersionExpiration']>) {
  const { NoncurrentDays: days, NewerNoncurrentVersions: newer } = xml;
  // MinIO takes a number of versions alone, and Amazon does not.
  if ((days ?? newer) === undefined) {
    throw malformedXml('a NoncurrentVersionExpiration has NoncurrentDays or a number of versions');
  }
  return compact({
    days: positive('NoncurrentDays', days) ?? 0,
    newerVersions: positive('NewerNoncurrentVersions', newer, MAX_NEWER_VERSIONS),
  });
}

function ruleXml(rule: LifecycleRule): string {
  const { filter, expiration, noncurrentExpiration: noncurrent, abortUploadsAfterDays } = rule;
  let predicates = [
    leaf('Prefix', filter.prefix),
    ...tagsXml(filter.tags),
    leaf('ObjectSizeGreaterThan', filter.sizeGreaterThan),
    leaf('ObjectSizeLessThan', filter.sizeLessThan),
  ].join('');
  if (filter.form === 'and') predicates = element('And', predicates);
  const optional = (name: string, content: string): string => content && element(name, content);
  const dateMs = expiration?.dateMs;
  return element(
    'Rule',
    leaf('ID', rule.id),
    filter.form === 'prefix' ? predicates : element('Filter', predicates),
    leaf('Status', rule.isEnabled ? 'Enabled' : 'Disabled'),
    optional(
      'Expiration',
      leaf('Days', expiration?.days) +
        leaf('Date', dateMs === undefined ? undefined : isoDate(dateMs)) +
        leaf('ExpiredObjectDeleteMarker', expiration?.expiredDeleteMarker),
    ),
    optional(
      'NoncurrentVersionExpiration',
      leaf('NoncurrentDays', noncurrent?.days || undefined) +
        leaf('NewerNoncurrentVersions', noncurrent?.newerVersions),
    ),
    optional('AbortIncompleteMultipartUpload', leaf('DaysAfterInitiation', abortUploadsAfterDays)),
  );
}
