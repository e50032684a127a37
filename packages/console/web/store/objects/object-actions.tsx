import type { BatchResult, Selection } from '../../../src/api/objects.js';
import type { ObjectSummary, VisibleBucket } from '../../../src/api/store.js';
import { ApiError, request } from '../../api.js';
import { IconButton, Name } from '../../components/basics.js';
import { Choice, Copyable, dialog, Field, showFailure } from '../../components/dialog.js';
import { date } from '../../format.js';
import { link, pageUrl } from '../../router.js';
import { undeleteAll, whatComesBack } from './batches.js';

export interface Target {
  readonly bucket: string;
  readonly key: string;
  readonly versionId?: string | undefined;
}

const LIFETIMES = [
  ['3600', '1 hour'],
  ['86400', '1 day'],
  ['604800', '7 days'],
] as const;

/** Splits a key after its last slash but a final one. */
export function splitKey(key: string): [folder: string, name: string] {
  const at = key.slice(0, -1).lastIndexOf('/') + 1;
  return [key.slice(0, at), key.slice(at)];
}

/** The browser writes it to disk, shows its progress, and can cancel it. A selection is a ZIP. */
export function download(body: Target | Selection): void {
  request<{ url: string }>('POST', 'names' in body ? 'store/archives' : 'store/downloads', {
    body,
  }).then(
    ({ url }) =>
      Object.assign(document.createElement('a'), { href: `.${url}`, download: '' }).click(),
    showFailure,
  );
}

export function share(target: Target): void {
  const run = async (fields: FormData) => {
    const body = { ...target, seconds: Number(fields.get('seconds')), page: pageUrl() };
    const { url, expiresMs } = await request<{ url: string; expiresMs: number }>(
      'POST',
      'store/shares',
      { body },
    );
    return {
      title: 'The link is ready',
      body: (
        <>
          <Copyable label="Share link" value={url} />
          <p>It ends on {date(expiresMs)}.</p>
        </>
      ),
    };
  };
  dialog.set({
    title: `Share ${splitKey(target.key)[1]}`,
    body: (
      <>
        <p>Anyone with the link can download it, until the link expires or your own access ends.</p>
        <Choice label="Expires after" name="seconds" options={LIFETIMES} />
      </>
    ),
    action: { label: 'Create link', run },
  });
}

export function remove(target: Target, bucket: VisibleBucket, isMarker = false): void {
  const [folder, name] = splitKey(target.key);
  const isVersion = target.versionId !== undefined;
  const run = async () => {
    if (isVersion || bucket.versioning !== 'enabled' || target.key.endsWith('/')) {
      await request('DELETE', 'store/object', { query: { ...target } });
    } else {
      const body = { action: 'hide', bucket: target.bucket, path: target.key };
      const [failure] = (await request<BatchResult>('POST', 'store/objects', { body })).failures;
      if (failure) throw new ApiError(403, failure.message);
    }
    if (!isVersion) location.hash = link('browse', { bucket: target.bucket, prefix: folder });
    return `Deleted ${isVersion ? 'a version of ' : ''}${name}`;
  };
  const ofVersion = isMarker
    ? 'A delete marker has no data. Without it, the version below it may be current again.'
    : 'This cannot be undone.';
  dialog.set({
    title: `Delete ${isVersion ? 'this version of ' : ''}${name}?`,
    body: <p>{isVersion ? ofVersion : whatComesBack(bucket)}</p>,
    action: { label: 'Delete', isDangerous: true, run },
  });
}

export function rename({ bucket, key }: Target, { versioning }: VisibleBucket): void {
  const run = async (fields: FormData) => {
    const typed = String(fields.get('to'));
    const to = typed.endsWith('/') ? typed + splitKey(key)[1] : typed;
    await request('POST', 'store/object', { body: { action: 'rename', bucket, key, to } });
    location.hash = link('object', { bucket, key: to });
    return `Renamed ${key} to ${to}`;
  };
  dialog.set({
    title: `Rename ${splitKey(key)[1]}`,
    body: (
      <>
        <p>
          The object keeps its content, metadata and tags. It gets a new time, and loses its ACL and
          its shared links.
          {versioning && ' Its versions stay under the old name, with their locks.'}
        </p>
        <p>A name that ends in a slash moves the object into that folder.</p>
        <Field label="New name, with its folders" name="to" value={key} />
      </>
    ),
    action: { label: 'Rename', run },
  });
}

function restore(target: Target, { modifiedMs }: ObjectSummary): void {
  const [, name] = splitKey(target.key);
  const run = async () => {
    await request('POST', 'store/object', { body: { action: 'restore', ...target } });
    return `Restored ${name}`;
  };
  dialog.set({
    title: `Restore ${name}?`,
    body: (
      <p>
        A copy of the version of {date(modifiedMs)} becomes the current one. All versions stay, so
        versioning must be enabled.
      </p>
    ),
    action: { label: 'Restore', run },
  });
}

export function RowActions(props: {
  bucket: VisibleBucket;
  object: ObjectSummary;
  isVersion: boolean;
}) {
  const { bucket, object, isVersion } = props;
  const { key, isLatest, isDeleteMarker: isMarker } = object;
  const { canWrite, canDelete = canWrite, canDeleteVersions = canWrite } = bucket;
  const target = { bucket: bucket.name, key, versionId: isVersion ? object.versionId : undefined };
  const buttons = [
    ['undo', 'Restore', canWrite && !isLatest && !isMarker, () => restore(target, object)],
    [
      'undo',
      'Undelete',
      canDeleteVersions && isLatest && isMarker,
      () => undeleteAll(bucket.name, [key]),
    ],
    ['download', 'Download', !isMarker, () => download(target)],
    ['share', 'Share', !isMarker, () => share(target)],
    [
      'trash',
      'Delete',
      isVersion ? canDeleteVersions : canDelete && !isMarker,
      () => remove(target, bucket, isMarker),
    ],
  ] as const;
  return (
    <td class="buttons">
      {buttons.map(
        ([icon, verb, isOffered, act]) =>
          isOffered && (
            <IconButton
              key={verb}
              icon={icon}
              label={`${verb} ${splitKey(key)[1]}`}
              onClick={act}
            />
          ),
      )}
    </td>
  );
}

/** Links to the list of buckets, the bucket, and each folder of `prefix`. */
export function Crumbs({ bucket, prefix }: { bucket: string; prefix: string }) {
  const ends = [...prefix.matchAll(/\//g)].map(({ index }) => index + 1);
  return (
    <>
      <a href={link('buckets')}>Buckets</a>
      <a href={link('browse', { bucket })}>
        <Name text={bucket} />
      </a>
      {ends.map((end, index) => (
        <a key={end} href={link('browse', { bucket, prefix: prefix.slice(0, end) })}>
          <Name text={prefix.slice(ends[index - 1] ?? 0, end - 1) || '(empty)'} />
        </a>
      ))}
    </>
  );
}
