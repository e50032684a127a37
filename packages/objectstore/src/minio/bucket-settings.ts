/**
 * Reads the settings of a bucket from `.metadata.bin`, or from the files of releases before 2020.
 */
import { isDeepStrictEqual } from 'node:util';
import { isEventPattern } from '../client/keys/listening.js';
import { isStoreError, messageOf } from '../model/errors.js';
import type { BucketSettings, LifecycleRule, NotificationRule } from '../model/namespace.js';
import { MAX_BUCKET_TAGS } from '../model/tags.js';
import { compact } from '../s3/compact.js';
import { S3Error } from '../s3/errors.js';
import { parseRule } from '../s3/operations/lifecycle.js';
import { filterOf, MINIO_ARN } from '../s3/operations/notifications.js';
import { tagsOf } from '../s3/operations/tagging.js';
import {
  ENCRYPTION,
  LIFECYCLE,
  LIFECYCLE_RULE,
  NOTIFICATIONS,
  OBJECT_LOCK,
  TAGGING,
  VERSIONING,
} from '../s3/xml/documents.js';
import { parseXml } from '../s3/xml/parse.js';
import type { XmlElement } from '../s3/xml/shape.js';
import { policyFromMinio } from './bucket-policy.js';
import { parseBinFile } from './drives/open.js';
import { readSystemFile, type Source } from './drives/source.js';
import {
  anyTimeOf,
  bytesOf,
  type Fields,
  fieldsOf,
  integerOf,
  millisecondsOf,
  parseJson,
} from './drives/values.js';
import { isUnreadable, type Report, unreadable } from './report.js';

export interface MinioBucket {
  readonly createdMs: number | undefined;
  readonly settings: BucketSettings;
}

interface Reading {
  readonly bucket: string;
  note(text: string): void;
  /** Resolves to undefined if `read` fails, and reports `what` as left out. */
  attempt<Result>(what: string, read: () => Result | Promise<Result>): Promise<Result | undefined>;
}

const SET_IT = 'Set what this store can do in its place after the import';

type Reader = (bytes: Buffer, reading: Reading) => BucketSettings | Promise<BucketSettings>;

/** What it is called, its field in `.metadata.bin`, its former file, and how it is read. */
const SETTINGS: readonly (readonly [what: string, field: string, file: string, read: Reader])[] = [
  ['versioning', 'VersioningConfigXML', 'versioning.xml', versioningOf],
  ['object lock', 'ObjectLockConfigXML', 'object-lock.xml', objectLockOf],
  ['policy', 'PolicyConfigJSON', 'policy.json', policyOf],
  ['lifecycle', 'LifecycleConfigXML', 'lifecycle.xml', lifecycleOf],
  ['notifications', 'NotificationConfigXML', 'notification.xml', notificationsOf],
  ['default encryption', 'EncryptionConfigXML', 'bucket-encryption.xml', encryptionOf],
  ['tags', 'TaggingConfigXML', 'tagging.xml', bucketTagsOf],
  ['quota', 'QuotaConfigJSON', 'quota.json', quotaOf],
  ['replication', 'ReplicationConfigXML', 'replication.xml', replicationOf],
];

/** The other fields of `.metadata.bin`. Its targets have no effect without replication. */
const OTHER_FIELD = /^(Name|Created|LockEnabled|BucketTargetsConfig\w+|\w+UpdatedAt)$/;

export async function readBucket(
  source: Source,
  bucket: string,
  report: Report,
): Promise<MinioBucket> {
  const reading: Reading = {
    bucket,
    note: (text) => report({ kind: 'note', subject: `the bucket ${bucket}`, text }),
    async attempt(what, read) {
      try {
        return await read();
      } catch (error) {
        const isOfSetting =
          error instanceof S3Error || isUnreadable(error) || isStoreError(error, 'InvalidArgument');
        if (!isOfSetting) throw error;
        const text = `${messageOf(error).replace(/\.$/, '')}. ${SET_IT}`;
        report({ kind: 'left-out', subject: `the ${what} of ${bucket}`, text });
        return undefined;
      }
    },
  };
  const stored = await reading.attempt('settings', async (): Promise<Fields | undefined> => {
    const bytes = await readSystemFile(source, `buckets/${bucket}/.metadata.bin`);
    return bytes && parseBinFile(bytes);
  });
  let settings: BucketSettings = stored?.['LockEnabled'] === true ? { objectLock: {} } : {};
  for (const [what, field, file, read] of SETTINGS) {
    const some = await reading.attempt(what, async () => {
      const bytes = stored
        ? bytesOf(stored[field] ?? Buffer.alloc(0), field)
        : await readSystemFile(source, `buckets/${bucket}/${file}`);
      return bytes?.length ? await read(bytes, reading) : {};
    });
    settings = { ...settings, ...some };
  }
  for (const [field, value] of Object.entries(stored ?? {})) {
    const isKnown = OTHER_FIELD.test(field) || SETTINGS.some(([, one]) => one === field);
    if (isKnown || !value || (value instanceof Uint8Array && value.length === 0)) continue;
    const text = `this release does not know it. ${SET_IT}`;
    report({ kind: 'left-out', subject: `the setting ${field} of ${bucket}`, text });
  }
  const createdMs = millisecondsOf(anyTimeOf(stored?.['Created']) ?? 0n);
  return { createdMs: createdMs > 0 && createdMs < 8.64e15 ? createdMs : undefined, settings };
}

/** Elements in which being empty has a meaning. */
const MAY_BE_EMPTY = ['Prefix', 'Value', 'TagSet'];

/** The document without the empty elements that MinIO writes for what is not set. */
async function documentOf(bytes: Buffer, roots: readonly string[]): Promise<XmlElement> {
  const prune = (element: XmlElement): XmlElement => ({
    ...element,
    children: element.children
      .map(prune)
      .filter(
        (one) => one.children.length > 0 || one.text.trim() || MAY_BE_EMPTY.includes(one.name),
      ),
  });
  return await parseXml(bytes, { roots, shape: prune });
}

const withChildren = (element: XmlElement, children: XmlElement[]): XmlElement => ({
  ...element,
  children,
});
const childOf = (element: XmlElement | undefined, name: string): XmlElement | undefined =>
  element?.children.find((one) => one.name === name);

async function versioningOf(bytes: Buffer, { note }: Reading): Promise<BucketSettings> {
  const document = await documentOf(bytes, VERSIONING.roots);
  const status = document.children.filter(({ name }) => name === 'Status');
  if (document.children.some(({ name, text }) => name.startsWith('Exclude') && text !== 'false')) {
    note('versioning now holds for all its keys, also for the prefixes that MinIO excluded');
  }
  const { Status } = VERSIONING.shape(withChildren(document, status));
  return Status === undefined ? {} : { versioning: Status === 'Enabled' ? 'enabled' : 'suspended' };
}

async function objectLockOf(bytes: Buffer): Promise<BucketSettings> {
  const rule = OBJECT_LOCK.shape(await documentOf(bytes, OBJECT_LOCK.roots)).Rule?.DefaultRetention;
  if (rule === undefined) return { objectLock: {} };
  const period = compact({ days: rule.Days || undefined, years: rule.Years || undefined });
  return { objectLock: { defaultRetention: { mode: rule.Mode, ...period } } };
}

function policyOf(bytes: Buffer, { bucket, note }: Reading): BucketSettings {
  const policy = policyFromMinio(bytes, bucket, note);
  const statementsOf = (text: Buffer): unknown =>
    fieldsOf(parseJson(text), 'it')['Statement'] ?? [];
  const statements = statementsOf(Buffer.from(policy ?? '{}'));
  if (!isDeepStrictEqual(statements, statementsOf(bytes))) {
    note('its policy was rewritten to mean what it did, for requests without credentials only');
  }
  if (/"s3:(\*|Put|Delete)/.test(policy ?? '')) {
    note('writes without credentials need a node with --allow-anonymous-writes');
  }
  return policy === undefined ? {} : { policy };
}

/** Each rule counts by itself, so one that is left out only lets the store delete less. */
async function lifecycleOf(bytes: Buffer, { attempt }: Reading): Promise<BucketSettings> {
  const { children } = await documentOf(bytes, LIFECYCLE.roots);
  const lifecycle: LifecycleRule[] = [];
  for (const [at, given] of children.filter(({ name }) => name === 'Rule').entries()) {
    const id = childOf(given, 'ID')?.text ?? `rule-${at + 1}`;
    const rule = await attempt(`lifecycle rule ${id}`, () => {
      const { Prefix, Filter, ...xml } = LIFECYCLE_RULE(given);
      const isEmpty = childOf(given, 'Filter')?.children.every(
        ({ name, text }) => name === 'Prefix' && text === '',
      );
      // MinIO takes a rule without a filter, and one with an empty prefix beside its filter.
      const filter = Prefix
        ? { Prefix, Filter: isEmpty ? undefined : Filter }
        : { Prefix: Filter ? undefined : '', Filter };
      return parseRule({ ...xml, ...filter }, id);
    });
    if (rule !== undefined) lifecycle.push(rule);
  }
  return lifecycle.length === 0 ? {} : { lifecycle };
}

async function notificationsOf(bytes: Buffer, reading: Reading): Promise<BucketSettings> {
  const document = await documentOf(bytes, NOTIFICATIONS.roots);
  const notifications: NotificationRule[] = [];
  for (const [at, element] of document.children.entries()) {
    const arn = childOf(element, 'Queue')?.text ?? element.name;
    const rule = await reading.attempt(`notification to ${arn}`, (): NotificationRule => {
      const [given] = NOTIFICATIONS.shape(withChildren(document, [element])).QueueConfiguration;
      const [, webhook] = MINIO_ARN.exec(arn) ?? [];
      if (given === undefined || webhook === undefined) {
        throw unreadable('this store sends events to webhooks only');
      }
      const unknown = given.Event.filter((event) => !isEventPattern(event));
      if (unknown.length > 0) reading.note(`this store has no events ${unknown.join(', ')}`);
      const events = given.Event.filter(isEventPattern);
      const id = given.Id || `rule-${at + 1}`;
      return {
        id,
        webhook,
        events,
        ...plainFilter(filterOf(given.Filter)),
        target: ['Queue', arn],
      };
    });
    if (rule?.events.length) notifications.push(rule);
  }
  return notifications.length === 0 ? {} : { notifications };
}

/** MinIO joins prefix and suffix with a star, and reads the whole as a pattern. */
function plainFilter(given: ReturnType<typeof filterOf>): ReturnType<typeof filterOf> {
  const prefix = given.prefix?.replace(/\*$/, '');
  const suffix = given.suffix?.replace(/^\*/, '');
  const pattern = [prefix, suffix].find((one) => one?.includes('?'));
  if (pattern === undefined) return compact({ prefix, suffix });
  throw unreadable(`its filter ${pattern} has the wildcard ?, which this store would take as text`);
}

async function encryptionOf(bytes: Buffer): Promise<BucketSettings> {
  const { Rule } = ENCRYPTION.shape(await documentOf(bytes, ENCRYPTION.roots));
  const { SSEAlgorithm: algorithm, KMSMasterKeyID: keyId } =
    Rule.ApplyServerSideEncryptionByDefault;
  if (algorithm === 'AES256') return { isEncrypted: true };
  return { isEncrypted: true, encryptionRule: compact({ isKms: true, keyId }) };
}

async function bucketTagsOf(bytes: Buffer): Promise<BucketSettings> {
  const { TagSet } = TAGGING.shape(await documentOf(bytes, TAGGING.roots));
  return { tags: tagsOf(TagSet.Tag, MAX_BUCKET_TAGS) };
}

function quotaOf(bytes: Buffer): BucketSettings {
  const { quota, size, quotatype: type } = fieldsOf(parseJson(bytes), 'the quota');
  const limit = integerOf(size || quota || 0, 'the size');
  if (limit === 0) return {};
  if (type === 'fifo') throw unreadable('this store deletes no objects to keep a quota');
  return { quota: { bytes: limit } };
}

function replicationOf(): never {
  throw unreadable('this store does not replicate to other sites');
}
