import type { KeyInfo } from '../../model/namespace.js';
import type { Conditions } from '../../rpc/api/om-api.js';
import { compact } from '../compact.js';
import { invalidArgument, notImplemented, S3Error } from '../errors.js';
import { parseHttpDate, wholeSeconds } from '../http/encoding.js';
import type { Headers } from '../http/request.js';

export function unquote(etag: string): string {
  return etag.trim().replace(/^(?:W\/)?"(.*)"$/, '$1');
}

/** An empty text is an ETag that no object has. */
export function parseEtags(text: string | undefined): string[] | undefined {
  return text?.split(',').map(unquote);
}

const matches = (etags: readonly string[], etag: string): boolean =>
  etags.includes('*') || etags.includes(etag);

function preconditionFailed(header: string): S3Error {
  const message = 'At least one of the pre-conditions you specified did not hold';
  return new S3Error('PreconditionFailed', message, { fields: { Condition: header } });
}

const conditionNames = (prefix: string) => ({
  match: `${prefix}if-match`,
  noneMatch: `${prefix}if-none-match`,
  modified: `${prefix}if-modified-since`,
  unmodified: `${prefix}if-unmodified-since`,
});
export const READ_CONDITIONS = conditionNames('');
const COPY_CONDITIONS = conditionNames('x-amz-copy-source-');

/** Throws PreconditionFailed, or returns the header by which the object counts as not modified. */
export function checkReadConditions(
  headers: Headers,
  names: typeof READ_CONDITIONS,
  { etag, modifiedMs }: KeyInfo,
): string | undefined {
  const timeMs = wholeSeconds(modifiedMs);
  const ifMatch = parseEtags(headers.get(names.match));
  if (ifMatch !== undefined) {
    if (!matches(ifMatch, etag)) throw preconditionFailed(names.match);
  } else if (timeMs > (parseHttpDate(headers.get(names.unmodified)) ?? timeMs)) {
    throw preconditionFailed(names.unmodified);
  }
  const ifNoneMatch = parseEtags(headers.get(names.noneMatch));
  if (ifNoneMatch !== undefined) return matches(ifNoneMatch, etag) ? names.noneMatch : undefined;
  const sinceMs = parseHttpDate(headers.get(names.modified));
  return sinceMs !== undefined && timeMs <= sinceMs ? names.modified : undefined;
}

/** An empty header is a client's lost ETag, and ignoring it would make the write unconditional. */
function requiredEtags(headers: Headers, name: string): string[] | undefined {
  const etags = parseEtags(headers.get(name));
  if (etags?.every((etag) => etag === '')) throw invalidArgument(name, `${name} cannot be empty.`);
  return etags;
}

/** HTTP has a read ignore a date that is not valid. A copy is a write, and must not. */
export function checkCopyConditions(headers: Headers, source: KeyInfo): void {
  const { modified, unmodified, noneMatch } = COPY_CONDITIONS;
  requiredEtags(headers, noneMatch);
  for (const name of [modified, unmodified]) {
    if (!headers.has(name) || parseHttpDate(headers.get(name)) !== undefined) continue;
    throw invalidArgument(name, `${name} must be a date such as Thu, 31 Jan 2030 00:00:00 GMT.`);
  }
  const failed = checkReadConditions(headers, COPY_CONDITIONS, source);
  if (failed !== undefined) throw preconditionFailed(failed);
}

/** The conditions of a write, which the OM decides together with the commit. */
export function writeConditions(headers: Headers): Conditions | undefined {
  if (headers.has('if-unmodified-since') && !headers.has('if-match')) {
    throw notImplemented('If-Unmodified-Since on a write or a delete. Use If-Match');
  }
  const ifMatch = requiredEtags(headers, 'if-match');
  const ifNoneMatch = requiredEtags(headers, 'if-none-match');
  return ifMatch || ifNoneMatch ? compact({ ifMatch, ifNoneMatch }) : undefined;
}

/** Saves the transfer of a body that the OM would refuse. */
export function checkEarly(conditions: Conditions, current: KeyInfo | undefined): void {
  if (current === undefined || current.isDeleteMarker) return;
  const { ifMatch = ['*'], ifNoneMatch = [] } = conditions;
  if (!matches(ifMatch, current.etag)) throw preconditionFailed('If-Match');
  if (matches(ifNoneMatch, current.etag)) throw preconditionFailed('If-None-Match');
}
