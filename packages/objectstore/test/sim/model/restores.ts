/**
 * A restore of a snapshot takes several entries, and the store chooses the keys of each. The model
 * follows that choice, and checks what happens to each key, and that none is left out (O-74).
 */
import { isGroup } from './access.js';
import { type Change, isBelow, withoutContent } from './change.js';
import { type Bucket, currentOf, factsOf, laterOf, type Restore, type Version } from './state.js';

/** A path whose row an entry has changed, with the id of the version that it has added there. */
export interface Touched {
  readonly key: string;
  readonly kind: Version['kind'] | undefined;
  readonly versionId: string | undefined;
}

/** The paths that the next step can change. */
export function pathsToRestore({ versions, restore }: Bucket): string[] {
  return [...new Set([...versions, ...(restore?.wanted.versions ?? [])].map(({ key }) => key))];
}

const pathOf = ({ key, kind }: Version): string => (kind === 'directory' ? `${key}/` : key);

function isCovered({ prefix }: Restore, version: Version): boolean {
  return pathOf(version).startsWith(prefix);
}

function isAbove({ prefix }: Restore, version: Version): boolean {
  return version.kind === 'directory' && prefix.startsWith(pathOf(version));
}

/** An object comes back without the rights that it has lost since (O-74b). */
function withPresentRights({ entry }: Change, bucket: Bucket, old: Version): Version {
  const { last, successor, present } = laterOf(bucket, bucket.restore!.wanted, old);
  const grants = old.acl.grants.filter(([grantee, permission]) => {
    if (grantee === old.owner) return true;
    if (isGroup(grantee) && bucket.settings.block?.BlockPublicAcls) return false;
    const covers = ([one, given]: readonly string[]) =>
      one === grantee && (given === permission || given === 'FULL_CONTROL');
    return [last, successor, present].every((later) => later?.acl.grants.some(covers) ?? true);
  });
  // The leader has read the policy, at a moment of its own choice. Only `color` can be in it.
  const { policyTags } = entry.args as { policyTags?: Record<string, string[]> };
  const [isGranting, isRestricting] = ['granting', 'restricting'].map(
    (list) => policyTags?.[list]?.length === 1,
  );
  let { color } = (isGranting || isRestricting ? (last ?? old) : old).tags;
  for (const other of [present, successor]) {
    if (other && isGranting && !isRestricting && color !== other.tags['color']) color = undefined;
    if (other && isRestricting && !isGranting) color ??= other.tags['color'];
  }
  const { color: _, ...tags } = old.tags;
  return { ...old, acl: { ...old.acl, grants }, tags: color ? { ...tags, color } : tags };
}

function restorePath(change: Change, bucket: Bucket, touched: Touched): string | undefined {
  const { key, kind, versionId } = touched;
  const restore = bucket.restore!;
  const current = currentOf(bucket, key);
  const saved = kind === undefined ? undefined : currentOf(restore.wanted, key);
  const wanted = saved && withPresentRights(change, bucket, saved);
  const isSaved = (one: Version) => one.id === current?.id && factsOf(one) === factsOf(current);
  const isInside = (one?: Version) => !one || isCovered(restore, one) || isAbove(restore, one);
  if (!isInside(current) || !isInside(wanted)) return 'it is outside the prefix';
  if (current && !restore.undo.versions.some(isSaved)) return 'it has changed since the start';
  if (wanted?.kind !== kind) return 'the snapshot has nothing of that kind there';
  if (!wanted && currentOf(restore.wanted, key)?.kind === current?.kind) return 'it is needed';
  const hasIds = bucket.settings.versioning !== undefined;
  let { restored, deleted } = restore;
  if (current !== undefined && current.kind !== kind) {
    if (current.kind === 'directory' && bucket.versions.some((one) => isBelow(one.key, key))) {
      return 'it is not empty';
    }
    if (hasIds) {
      const marker = change.add(
        bucket,
        withoutContent('marker', key, bucket.owner),
        versionId,
        true,
      );
      change.tell(bucket, 'ObjectRemoved:DeleteMarkerCreated', marker);
    } else change.delete(bucket, { key });
    if (current.kind === 'object') deleted++;
  }
  if (wanted !== undefined) {
    const copy = { ...wanted, retention: undefined, legalHold: undefined, uploadId: undefined };
    const version = change.add(bucket, copy, versionId, hasIds);
    if (kind === 'object') change.tell(bucket, 'ObjectCreated:Copy', version);
    if (kind === 'object') restored++;
  }
  bucket.restore = { ...restore, restored, deleted };
  return undefined;
}

/** A path that a finished restore should have put back, and has not. */
function leftOut(bucket: Bucket, restore: Restore): string | undefined {
  // A change in a tree can move or block other paths than its own.
  if (bucket.isTree && restore.disturbed.length > 0) return undefined;
  // The rights with which a key came back were checked at its step.
  const shown = (version: Version | undefined): string | undefined =>
    version && isCovered(restore, version) && !isAbove(restore, version)
      ? factsOf({ ...version, acl: bucket.acl, tags: { ...version.tags, color: '' } })
      : undefined;
  return pathsToRestore(bucket).find(
    (key) =>
      !restore.disturbed.includes(key) &&
      shown(currentOf(bucket, key)) !== shown(currentOf(restore.wanted, key)),
  );
}

/** Follows one step of the store, and returns what is wrong with it, if anything. */
export function continueRestore(
  change: Change,
  bucket: Bucket,
  touched: readonly Touched[],
  isFinished: boolean,
): string | undefined {
  // The longest first, so that a directory is empty before it goes.
  for (const one of touched.toSorted((a, b) => b.key.length - a.key.length)) {
    const problem = restorePath(change, bucket, one);
    if (problem) return `a restore changes ${bucket.name}/${one.key}, although ${problem}`;
  }
  bucket.restore = { ...bucket.restore!, isFinished };
  const key = isFinished ? leftOut(bucket, bucket.restore) : undefined;
  return key && `a restore has finished, and ${bucket.name}/${key} is not as in the snapshot`;
}
