/** The S3 requests of visitors about single objects. */
import { encodePath, httpDate, isoDate, quoted, xml } from '../../model/formats.js';
import { SSE } from '../../model/object-reads.js';
import { ALGORITHMS } from '../../model/object-writes.js';
import { NO_BYTES, type Version } from '../../model/state.js';
import {
  customerHeaders,
  type Draws,
  type Errand,
  type HeaderFields,
  LOCKED,
  type Target,
} from './draws.js';
import type { Sent, Visitor } from './visitor.js';

const BYPASS = 'x-amz-bypass-governance-retention';

/** A request about a version, or about its subresource. */
export function about(
  operation: string,
  { bucket, key, versionId }: Target,
  subresource = '',
): Sent {
  const [method = ''] = /^(Get|Head|Put|Delete)/.exec(operation) ?? [];
  const query = { versionId, ...(subresource && { [subresource]: '' }) };
  return { operation, method: method.toUpperCase(), bucket, key, query };
}

function put(visitor: Visitor, draw: Draws, operation: string): Promise<unknown> {
  const place = draw.placeToWrite();
  const body = draw.bytes();
  const isForm = operation === 'PostObject';
  const headers = {
    ...draw.description(place.bucket),
    ...draw.digests(body),
    ...(!isForm && draw.writeConditions(place)),
  };
  const method = isForm ? 'POST' : 'PUT';
  return visitor.send({ operation, method, ...place, headers, body, framing: draw.framing(body) });
}

function rangeHeaders(draw: Draws, version: Version | undefined): HeaderFields {
  const offsets = [0, 1].map(() => draw.offset(version ?? { bytes: NO_BYTES }));
  const [first, last] = draw.chance(92) ? offsets.sort((a, b) => a - b) : offsets;
  const validators = [quoted(version?.etag ?? ''), httpDate(version?.timeMs ?? 0), '"other"'];
  return {
    range: `bytes=${draw.one([`${first}-${last}`, `${first}-${last}`, `${first}-`, `-${last}`])}`,
    'if-range': draw.maybe(15, draw.one(validators)),
  };
}

/** Large objects and those of several parts are rare, and most can go wrong in their ranges. */
function targetToRead(draw: Draws): Target {
  const target = draw.target({ snapshotPercent: 15 });
  const { versions = [] } = draw.stateOf(target.bucket) ?? {};
  const version = draw.one(versions.filter(({ bytes, parts }) => parts || bytes.length > 5000));
  if (version === undefined || draw.chance(60)) return target;
  return { ...target, key: version.key, versionId: version.versionId, version };
}

function get(visitor: Visitor, draw: Draws, operation: string): Promise<unknown> {
  const target = targetToRead(draw);
  const { version } = target;
  const sent = about(operation, target);
  const partNumber = draw.maybe(version?.parts ? 35 : 5, 1 + draw.below(3));
  const query = { ...sent.query, partNumber, 'response-content-type': draw.maybe(5, 'text/other') };
  const headers = {
    ...draw.readConditions(version),
    ...(partNumber === undefined && draw.maybe(50, rangeHeaders(draw, version))),
    ...customerHeaders(draw.customerKey(version)),
    'x-amz-checksum-mode': draw.maybe(60, 'ENABLED'),
    'x-amz-expected-bucket-owner': draw.maybe(4, draw.one(['ann', 'admin'])),
    origin: draw.maybe(15, draw.one(['https://a.test', 'https://b.test'])),
  };
  return visitor.send({ ...sent, query, headers });
}

function getAttributes(visitor: Visitor, draw: Draws): Promise<unknown> {
  const target = targetToRead(draw);
  const names = ['Checksum', 'ObjectParts', 'StorageClass', 'ObjectSize'].filter(() =>
    draw.chance(75),
  );
  const headers = {
    'x-amz-object-attributes': ['ETag', ...names].join(','),
    'x-amz-max-parts': draw.maybe(50, `${1 + draw.below(2)}`),
    'x-amz-part-number-marker': draw.maybe(40, `${draw.below(3)}`),
    ...customerHeaders(draw.customerKey(target.version)),
  };
  return visitor.send({ ...about('GetObjectAttributes', target, 'attributes'), headers });
}

/**
 * The headers that name the source of a copy. Under a client's key the ETag does not show which
 * bytes were copied, so such a copy pins its source, and the model need not guess.
 */
export function copying(draw: Draws, source: Target, isPinned: boolean) {
  const { bucket, key, versionId, version } = source;
  const query = versionId === undefined ? '' : `?versionId=${versionId}`;
  const headers = {
    'x-amz-copy-source': `/${bucket}/${encodePath(key)}${query}`,
    ...draw.readConditions(version, 'x-amz-copy-source-'),
    ...(isPinned && { 'x-amz-copy-source-if-match': quoted(version?.etag || 'none') }),
    ...customerHeaders(draw.customerKey(version), 'x-amz-copy-source-server-side-encryption'),
  };
  return { headers, meaning: { bucket, key, versionId } };
}

function copy(visitor: Visitor, draw: Draws): Promise<unknown> {
  const source = targetToRead(draw);
  const place = draw.chance(12) ? { bucket: source.bucket, key: source.key } : draw.placeToWrite();
  const description = draw.description(place.bucket);
  const { headers: named, meaning } = copying(draw, source, `${SSE}-customer-key` in description);
  const headers = {
    ...description,
    ...named,
    ...draw.writeConditions(place),
    'x-amz-metadata-directive': draw.one([undefined, 'COPY', 'REPLACE']),
    'x-amz-tagging-directive': draw.one([undefined, 'COPY', 'REPLACE']),
    'x-amz-checksum-algorithm': draw.maybe(15, draw.one(ALGORITHMS)),
  };
  return visitor.send({ operation: 'CopyObject', method: 'PUT', ...place, headers, meaning });
}

function remove(visitor: Visitor, draw: Draws): Promise<unknown> {
  const target = draw.target({ versionPercent: 70, snapshotPercent: 2 });
  const headers = {
    'if-match': draw.maybe(20, draw.etags(target.version)),
    [BYPASS]: draw.maybe(40, 'true'),
  };
  return visitor.send({ ...about('DeleteObject', target), headers });
}

function removeSeveral(visitor: Visitor, draw: Draws): Promise<unknown> {
  const bucket = draw.bucket();
  const objects = draw.some(4, () => {
    const { key, versionId, version } = draw.target({
      bucket,
      versionPercent: 75,
      snapshotPercent: 2,
    });
    return { key, versionId, ifMatch: draw.maybe(15, [draw.one([version?.etag || '*', 'other'])]) };
  });
  const isQuiet = draw.chance(25);
  const named = objects.map(({ key, versionId, ifMatch }) => ({
    Key: key,
    VersionId: versionId,
    ETag: ifMatch,
  }));
  return visitor.send({
    operation: 'DeleteObjects',
    method: 'POST',
    bucket,
    query: { delete: '' },
    headers: { [BYPASS]: draw.maybe(40, 'true') },
    body: xml({ Delete: { Object: named, Quiet: isQuiet } }),
    meaning: { objects, isQuiet },
  });
}

function putTags(visitor: Visitor, draw: Draws): Promise<unknown> {
  const tags = draw.objectTags();
  const sent = about('PutObjectTagging', draw.target({ snapshotPercent: 2 }), 'tagging');
  return visitor.send({ ...sent, body: draw.tagging(tags), meaning: tags });
}

const lockTarget = (draw: Draws): Target =>
  draw.target({ bucket: draw.chance(85) ? LOCKED : draw.bucket(), versionPercent: 60 });

function putRetention(visitor: Visitor, draw: Draws): Promise<unknown> {
  const target = lockTarget(draw);
  const drawn = draw.retention();
  // The same date in another mode is the edge between extending a retention and weakening it.
  // A default retention is too long for that: in compliance mode it would outlast the run.
  const keptMs = draw.maybe(40, target.version?.retention?.untilMs) ?? 0;
  const untilMs = keptMs > drawn.untilMs && keptMs < drawn.untilMs + 5000 ? keptMs : drawn.untilMs;
  const retention = draw.maybe(80, { ...drawn, untilMs });
  return visitor.send({
    ...about('PutObjectRetention', target, 'retention'),
    headers: { [BYPASS]: draw.maybe(40, 'true') },
    body: xml({
      Retention: { Mode: retention?.mode, RetainUntilDate: retention && isoDate(untilMs) },
    }),
    meaning: retention,
  });
}

function putHold(visitor: Visitor, draw: Draws): Promise<unknown> {
  const Status = draw.chance(35) ? 'ON' : 'OFF';
  const sent = about('PutObjectLegalHold', lockTarget(draw), 'legal-hold');
  return visitor.send({ ...sent, body: xml({ LegalHold: { Status } }), meaning: Status });
}

function putAcl(visitor: Visitor, draw: Draws): Promise<unknown> {
  const sent = about('PutObjectAcl', draw.target(), 'acl');
  return visitor.send({ ...sent, headers: { 'x-amz-acl': draw.acl() } });
}

function plain(
  name: string,
  weight: number,
  subresource: string,
  targetOf: typeof lockTarget,
): Errand {
  return {
    name,
    weight,
    run: (visitor, draw) => visitor.send(about(name, targetOf(draw), subresource)),
  };
}

const anyTarget = (draw: Draws): Target => draw.target({ snapshotPercent: 10 });

export const OBJECT_ERRANDS: readonly Errand[] = [
  { name: 'PutObject', weight: 110, run: (visitor, draw) => put(visitor, draw, 'PutObject') },
  { name: 'PostObject', weight: 10, run: (visitor, draw) => put(visitor, draw, 'PostObject') },
  { name: 'GetObject', weight: 130, run: (visitor, draw) => get(visitor, draw, 'GetObject') },
  { name: 'HeadObject', weight: 30, run: (visitor, draw) => get(visitor, draw, 'HeadObject') },
  { name: 'GetObjectAttributes', weight: 15, run: getAttributes },
  { name: 'CopyObject', weight: 85, run: copy },
  { name: 'DeleteObject', weight: 35, run: remove },
  { name: 'DeleteObjects', weight: 14, run: removeSeveral },
  { name: 'PutObjectTagging', weight: 18, run: putTags },
  plain('GetObjectTagging', 18, 'tagging', anyTarget),
  plain('DeleteObjectTagging', 6, 'tagging', anyTarget),
  { name: 'PutObjectAcl', weight: 10, run: putAcl },
  plain('GetObjectAcl', 10, 'acl', anyTarget),
  { name: 'PutObjectRetention', weight: 18, run: putRetention },
  plain('GetObjectRetention', 8, 'retention', lockTarget),
  { name: 'PutObjectLegalHold', weight: 10, run: putHold },
  plain('GetObjectLegalHold', 6, 'legal-hold', lockTarget),
];
