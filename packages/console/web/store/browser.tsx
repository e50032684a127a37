import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import type { ObjectListing } from '../../src/api/store.js';
import { useResource } from '../api.js';
import {
  Badge,
  Button,
  Card,
  Empty,
  Header,
  Loaded,
  Name,
  Search,
  Table,
} from '../components/basics.js';
import { toast } from '../components/dialog.js';
import { Icon } from '../components/icon.js';
import { Pager, usePaging } from '../components/pager.js';
import { bytes, date, NONE } from '../format.js';
import { link, type PageProps } from '../router.js';
import { BucketTraits, openFolder, openSettings } from './buckets.js';
import { Crumbs, RowActions, splitKey } from './object-actions.js';
import { openSnapshots } from './snapshots.js';
import { droppedFiles, enqueue } from './upload-queue.js';

type Upload = (files: readonly (readonly [path: string, file: File])[]) => void;

/** Makes the whole window a drop zone. */
function DropZone({ upload }: { upload: Upload }) {
  const [isOver, setOver] = useState(false);
  useEffect(() => {
    const listening = new AbortController();
    const options = { signal: listening.signal };
    const onDrop = ({ dataTransfer }: DragEvent) => {
      setOver(false);
      if (dataTransfer === null) return;
      droppedFiles(dataTransfer).then(upload, (error: Error) => {
        toast.set({ text: `The files cannot be read: ${error.message}`, isError: true });
      });
    };
    addEventListener(
      'dragover',
      (event) => setOver(event.dataTransfer?.types.includes('Files') ?? false),
      options,
    );
    addEventListener(
      'dragleave',
      (event) => event.relatedTarget === null && setOver(false),
      options,
    );
    addEventListener('drop', onDrop, options);
    return () => listening.abort();
  }, [upload]);
  return isOver ? (
    <div class="drop">
      <Empty icon="upload" title="Drop to upload" />
    </div>
  ) : null;
}

function UploadButton({ upload }: { upload: Upload }) {
  const input = useRef<HTMLInputElement>(null);
  const onChange = ({ currentTarget }: { currentTarget: HTMLInputElement }) => {
    upload([...(currentTarget.files ?? [])].map((file) => [file.name, file]));
    currentTarget.value = '';
  };
  return (
    <>
      <input ref={input} type="file" multiple hidden onChange={onChange} />
      <button type="button" class="primary" onClick={() => input.current?.click()}>
        <Icon name="upload" />
        Upload
      </button>
      <DropZone upload={upload} />
    </>
  );
}

const OwnerButtons = ({ bucket }: { bucket: string }) => (
  <>
    <Button label="Snapshots" onClick={() => openSnapshots(bucket)} />
    <Button label="Settings" onClick={() => openSettings(bucket)} />
  </>
);

export function BrowserPage({ params }: PageProps) {
  const bucket = params.get('bucket') ?? '';
  const folder = params.get('prefix') ?? '';
  const [search, setSearch] = useState('');
  const [versions, setVersions] = useState(false);
  const paging = usePaging<string>(`${versions} ${search}`);
  const query = { bucket, prefix: folder + search, versions, cursor: paging.cursor };
  const resource = useResource<ObjectListing>('store/objects', query);
  const info = resource.data?.bucket;
  const [parent, name] = splitKey(folder);
  const upload = useCallback<Upload>(
    (files) =>
      enqueue(
        bucket,
        files.map(([path, file]) => [folder + path, file]),
      ),
    [bucket, folder],
  );
  const above =
    folder === '' ? (
      <a href={link('buckets')}>Buckets</a>
    ) : (
      <Crumbs bucket={bucket} prefix={parent} />
    );
  const tools = (
    <>
      {info?.versioning && (
        <label class="check">
          <input type="checkbox" checked={versions} onChange={() => setVersions(!versions)} />
          Show versions
        </label>
      )}
      <Search label="Search by prefix" value={search} onInput={setSearch} />
    </>
  );
  return (
    <>
      <Header title={name || bucket} above={above} badge={info && <BucketTraits bucket={info} />}>
        {resource.error?.status === 403 && (
          <Button label="Go to a folder" onClick={() => openFolder(bucket, folder)} />
        )}
        {info?.owner !== undefined && <OwnerButtons bucket={bucket} />}
        {info?.canWrite && <UploadButton upload={upload} />}
      </Header>
      <Card title="Objects" aside={tools}>
        <Loaded resource={resource}>
          {(listing) => (
            <div>
              {listing.items.length + listing.folders.length > 0 ? (
                <Entries listing={listing} folder={folder} versions={versions} />
              ) : (
                <Empty
                  icon={search ? 'search' : 'folder'}
                  title={search ? 'No key starts like that' : 'Nothing here yet'}
                >
                  {search === '' &&
                    listing.bucket.canWrite &&
                    'Drop files or folders anywhere on this page.'}
                </Empty>
              )}
              <Pager paging={paging} next={listing.next} />
            </div>
          )}
        </Loaded>
      </Card>
    </>
  );
}

function Entries({
  listing,
  folder,
  versions,
}: {
  listing: ObjectListing;
  folder: string;
  versions: boolean;
}) {
  const bucket = listing.bucket.name;
  return (
    <Table head={['Name', '@Modified', '#Size', '_Actions']}>
      {listing.folders.map((prefix) => (
        <tr key={prefix}>
          <td class="wide" colSpan={4}>
            <a class="entry" href={link('browse', { bucket, prefix })}>
              <Icon name="folder" />
              <Name text={prefix.slice(folder.length)} />
            </a>
          </td>
        </tr>
      ))}
      {listing.items.map((object) => (
        <tr key={`${object.versionId} ${object.key}`}>
          <td class="wide">
            <span class="chips">
              <a class="entry" href={link('object', { bucket, key: object.key })}>
                <Icon name="file" />
                <Name text={object.key.slice(folder.length) || '(folder marker)'} />
              </a>
              {object.isDeleteMarker && <Badge tone="warning">Delete marker</Badge>}
              {!object.isLatest && <Badge>Earlier version</Badge>}
            </span>
          </td>
          <td class="when">{date(object.modifiedMs)}</td>
          <td class="number">{object.isDeleteMarker ? NONE : bytes(object.size)}</td>
          <RowActions bucket={listing.bucket} object={object} isVersion={versions} />
        </tr>
      ))}
    </Table>
  );
}
