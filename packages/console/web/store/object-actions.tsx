import type { ObjectSummary, VisibleBucket } from '../../src/api/store.js';
import { request, toApiError } from '../api.js';
import { IconButton, Name } from '../components/basics.js';
import { Choice, Copyable, dialog, toast } from '../components/dialog.js';
import { link } from '../router.js';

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

export async function download(target: Target): Promise<void> {
  try {
    const { url } = await request<{ url: string }>('POST', 'store/downloads', { body: target });
    Object.assign(document.createElement('a'), { href: `.${url}`, download: '' }).click();
  } catch (error) {
    toast.set({ text: toApiError(error).message, isError: true });
  }
}

export function share(target: Target): void {
  const run = async (fields: FormData) => {
    const body = { ...target, seconds: Number(fields.get('seconds')) };
    const { url } = await request<{ url: string }>('POST', 'store/shares', { body });
    return { title: 'The link is ready', body: <Copyable label="Share link" value={url} /> };
  };
  dialog.set({
    title: `Share ${splitKey(target.key)[1]}`,
    body: (
      <>
        <p>Anyone with the link can download it, until the link expires or your key is revoked.</p>
        <Choice label="Expires after" name="seconds" options={LIFETIMES} />
      </>
    ),
    action: { label: 'Create link', run },
  });
}

export function remove(target: Target, { versioning }: VisibleBucket): void {
  const [folder, name] = splitKey(target.key);
  const isVersion = target.versionId !== undefined;
  const isKept = !isVersion && versioning === 'enabled';
  const run = async () => {
    await request('DELETE', 'store/object', { query: { ...target } });
    if (!isVersion) location.hash = link('browse', { bucket: target.bucket, prefix: folder });
    return `Deleted ${isVersion ? 'a version of ' : ''}${name}`;
  };
  dialog.set({
    title: `Delete ${isVersion ? 'this version of ' : ''}${name}?`,
    body: <p>{isKept ? 'Its versions stay, behind a delete marker.' : 'This cannot be undone.'}</p>,
    action: { label: 'Delete', isDangerous: true, run },
  });
}

export function RowActions(props: {
  bucket: VisibleBucket;
  object: ObjectSummary;
  isVersion: boolean;
}) {
  const { bucket, object, isVersion } = props;
  const target = {
    bucket: bucket.name,
    key: object.key,
    versionId: isVersion ? object.versionId : undefined,
  };
  const [, name] = splitKey(object.key);
  return (
    <td class="buttons">
      {!object.isDeleteMarker && (
        <>
          <IconButton
            icon="download"
            label={`Download ${name}`}
            onClick={() => void download(target)}
          />
          <IconButton icon="share" label={`Share ${name}`} onClick={() => share(target)} />
        </>
      )}
      {bucket.canWrite && (
        <IconButton icon="trash" label={`Delete ${name}`} onClick={() => remove(target, bucket)} />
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
