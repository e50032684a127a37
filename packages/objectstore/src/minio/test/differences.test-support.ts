/** Compares our replies with MinIO's. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { Replies } from './content.test-support.js';

/** Takes out where this store replies as Amazon does and MinIO does not, for any object. */
function plain(request: string, reply: unknown): unknown {
  if (reply === 400 && /^(hold|retention) /.test(request)) return 404;
  return JSON.parse(JSON.stringify(reply ?? null), (name, value) => {
    const isAmazons =
      name === 'ChecksumType' ||
      (name === 'BucketKeyEnabled' && value === false) ||
      (name === 'VersionId' && value === 'null' && !request.startsWith('versions ')) ||
      (name === 'Expiration' && request.startsWith('get '));
    // A notification without an id gets one.
    if (isAmazons || (name === 'Id' && /^(rule-\d+)?$/.test(value))) return undefined;
    // Listings show whole seconds.
    return typeof value === 'string' ? value.replace(/\.\d{3}Z$/, '.000Z') : value;
  });
}

/** Each field that differs, with its path, our value and MinIO's. */
function fieldDifferences(path: string, ours: unknown, minios: unknown): string[] {
  if (isDeepStrictEqual(ours, minios)) return [];
  if (!(ours instanceof Object && minios instanceof Object)) {
    return [`${path}: ${JSON.stringify(ours)}, ${JSON.stringify(minios)}`];
  }
  return Object.keys({ ...ours, ...minios }).flatMap((name) =>
    fieldDifferences(`${path} ${name}`, (ours as Replies)[name], (minios as Replies)[name]),
  );
}

export const differencesOf = (ours: Replies, minios: Replies): string[] =>
  Object.keys({ ...minios, ...ours }).flatMap((name) =>
    fieldDifferences(name, plain(name, ours[name]), plain(name, minios[name])),
  );

export function assertSameReplies(ours: Replies, minios: Replies): void {
  const differences = differencesOf(ours, minios);
  assert.ok(differences.length === 0, `ours, and then MinIO's:\n${differences.join('\n')}`);
}
