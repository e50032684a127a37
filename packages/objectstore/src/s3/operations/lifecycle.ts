/** The lifecycle configuration of a bucket. The OM applies it. */
import { DAY_MS } from '../../model/lifecycle.js';
import type { LifecycleRule } from '../../model/namespace.js';
import { readXml } from '../body/transfer.js';
import { type BucketCall, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, notImplemented, S3Error } from '../errors.js';
import { isoDate, parseIsoDate } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import { malformedXml, type XmlElement } from '../xml/parse.js';
import { element, leaf, root } from '../xml/write.js';
import { checkedTags, tagOf, tagsXml } from './tagging.js';

const MAX_RULES = 1000;
const MAX_ID_CHARACTERS = 255;
/** Keeps every due date within what a date can show. */
const MAX_DAYS = 1_000_000;
const MAX_NEWER_VERSIONS = 100;
const PREDICATES = ['Prefix', 'Tag', 'ObjectSizeGreaterThan', 'ObjectSizeLessThan'];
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
  const document = await readXml(call, 'LifecycleConfiguration', 'BucketLifecycleConfiguration');
  const rules = document.allowOnly('Rule').children;
  if (rules.length === 0) throw malformedXml('it has no Rule');
  if (rules.length > MAX_RULES) {
    throw invalidArgument('Rule', `There may be at most ${MAX_RULES} lifecycle rules.`);
  }
  const newId = (): string => Buffer.from(call.services.runtime.random.bytes(16)).toString('hex');
  const lifecycle = rules.map((rule) => parseRule(rule, rule.textOf('ID') || newId()));
  if (new Set(lifecycle.map(({ id }) => id)).size < lifecycle.length) {
    throw invalidArgument('ID', 'Two rules have the same ID.');
  }
  await call.services.om.call('updateBucket', { ...refOf(call), set: { lifecycle } });
  return { headers: MINIMUM_SIZE };
}

function parseRule(xml: XmlElement, id: string): LifecycleRule {
  if (xml.children.some(({ name }) => name.endsWith('Transition'))) {
    throw notImplemented('lifecycle transitions');
  }
  xml.allowOnly('ID', 'Status', 'Prefix', 'Filter', ...ACTIONS);
  if (id.length > MAX_ID_CHARACTERS) {
    throw invalidArgument('ID', `The ID of a rule has at most ${MAX_ID_CHARACTERS} characters.`);
  }
  const status = xml.required('Status').text;
  if (status !== 'Enabled' && status !== 'Disabled') {
    throw malformedXml('Status must be Enabled or Disabled');
  }
  const [expiration, noncurrent, abort] = ACTIONS.map((name) => xml.child(name));
  if (!expiration && !noncurrent && !abort) {
    throw new S3Error('InvalidRequest', `A rule needs at least one of ${ACTIONS.join(', ')}.`);
  }
  const rule = compact({
    id,
    isEnabled: status === 'Enabled',
    filter: parseFilter(xml),
    expiration: expiration && parseExpiration(expiration),
    noncurrentExpiration: noncurrent && parseNoncurrent(noncurrent),
    abortUploadsAfterDays: abort && positive(abort, 'DaysAfterInitiation'),
  });
  const { tags, sizeGreaterThan, sizeLessThan } = rule.filter;
  const needsObject = (tags ?? sizeGreaterThan ?? sizeLessThan) !== undefined;
  if (needsObject && (abort || rule.expiration?.expiredDeleteMarker)) {
    const message = 'Uploads and delete markers have no tags and no size. Filter them by prefix.';
    throw new S3Error('InvalidRequest', message);
  }
  return rule;
}

function positive(xml: XmlElement, name: string, most = MAX_DAYS): number {
  const value = xml.integerOf(name);
  if (value === undefined) throw malformedXml(`${xml.name} has no ${name}`);
  if (value >= 1 && value <= most) return value;
  throw invalidArgument(name, `${name} must be from 1 to ${most}.`);
}

function parseFilter(rule: XmlElement): LifecycleRule['filter'] {
  const filter = rule.child('Filter')?.allowOnly('And', ...PREDICATES);
  const prefix = rule.textOf('Prefix');
  // A rule that has lost its filter must not expire the whole bucket.
  if ((filter === undefined) === (prefix === undefined)) {
    throw malformedXml('a Rule has either a Prefix or a Filter, which may be empty');
  }
  if (filter === undefined) return compact({ form: 'prefix', prefix });
  if (filter.children.length > 1) throw malformedXml('several predicates need an And around them');
  const and = filter.child('And')?.allowOnly(...PREDICATES);
  const holder = and ?? filter;
  const tags = checkedTags(holder.all('Tag').map(tagOf));
  const sizeGreaterThan = holder.integerOf('ObjectSizeGreaterThan');
  const sizeLessThan = holder.integerOf('ObjectSizeLessThan');
  const least = sizeGreaterThan ?? 0;
  if (least < 0 || (sizeLessThan !== undefined && sizeLessThan <= least)) {
    throw invalidArgument('Filter', 'No object can have a size in the range of this filter.');
  }
  return compact({
    form: and === undefined ? 'filter' : 'and',
    prefix: holder.textOf('Prefix'),
    tags: tags.length > 0 ? tags : undefined,
    sizeGreaterThan,
    sizeLessThan,
  });
}

function parseExpiration(xml: XmlElement): NonNullable<LifecycleRule['expiration']> {
  xml.allowOnly('Days', 'Date', 'ExpiredObjectDeleteMarker');
  const expiredDeleteMarker = xml.booleanOf('ExpiredObjectDeleteMarker');
  const date = xml.textOf('Date');
  const days = xml.child('Days') && positive(xml, 'Days');
  const actions = [date, days, expiredDeleteMarker || undefined].filter((one) => one !== undefined);
  if (xml.children.length === 0 || actions.length > 1) {
    throw malformedXml('an Expiration has one of Days, Date and ExpiredObjectDeleteMarker');
  }
  const dateMs = date === undefined ? undefined : (parseIsoDate(date.trim()) ?? -1);
  if (dateMs !== undefined && (dateMs < 0 || dateMs % DAY_MS !== 0)) {
    throw invalidArgument('Date', 'Date must be midnight UTC, in ISO 8601.');
  }
  return compact({ days, dateMs, expiredDeleteMarker });
}

function parseNoncurrent(xml: XmlElement): NonNullable<LifecycleRule['noncurrentExpiration']> {
  xml.allowOnly('NoncurrentDays', 'NewerNoncurrentVersions');
  return compact({
    days: positive(xml, 'NoncurrentDays'),
    newerVersions:
      xml.child('NewerNoncurrentVersions') &&
      positive(xml, 'NewerNoncurrentVersions', MAX_NEWER_VERSIONS),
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
      leaf('NoncurrentDays', noncurrent?.days) +
        leaf('NewerNoncurrentVersions', noncurrent?.newerVersions),
    ),
    optional('AbortIncompleteMultipartUpload', leaf('DaysAfterInitiation', abortUploadsAfterDays)),
  );
}
