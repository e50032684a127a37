import { useState } from 'preact/hooks';
import type { ObjectListing } from '../../../src/api/store.js';
import { useResource } from '../../api.js';
import { Button, Card, Empty, Header, Loaded, Search } from '../../components/basics.js';
import { Pager, usePaging } from '../../components/pager.js';
import { count } from '../../format.js';
import { link, type PageProps } from '../../router.js';
import { openHistory } from '../audit.js';
import { BucketTraits, openFolder, openSettings } from '../buckets.js';
import { openSnapshots } from '../snapshots.js';
import { emptyBucket } from './batches.js';
import { Entries, type View } from './entries.js';
import { Crumbs, splitKey } from './object-actions.js';
import { UploadButtons } from './upload-buttons.js';

const VIEWS = ['deleted', 'versions'] as const;

const ORDERS = [
  ['name', 'By name'],
  ['nameDescending', 'By name, descending'],
  ['newest', 'Newest first'],
  ['oldest', 'Oldest first'],
  ['largest', 'Largest first'],
  ['smallest', 'Smallest first'],
] as const;

const Order = ({ value, onChange }: { value: string; onChange(order: string): void }) => (
  <select
    aria-label="Order"
    value={value}
    onChange={(event) => onChange(event.currentTarget.value)}
  >
    {ORDERS.map(([order, text]) => (
      <option key={order} value={order}>
        {text}
      </option>
    ))}
  </select>
);

const ViewSwitches = ({ view, onChange }: { view: View; onChange(view: View): void }) => (
  <>
    {VIEWS.map((one) => (
      <label key={one} class="check">
        <input
          type="checkbox"
          checked={view === one}
          onChange={() => onChange(view === one ? 'current' : one)}
        />
        Show {one}
      </label>
    ))}
  </>
);

const Limit = ({ entries }: { entries: number }) => (
  <p class="line detail">
    This folder is large. The order and the search cover its first {count(entries)} entries by name,
    and the names that begin with the text of the search.
  </p>
);

const OwnerButtons = ({ bucket }: { bucket: string }) => (
  <>
    <Button label="Snapshots" onClick={() => openSnapshots(bucket)} />
    <Button label="Settings" onClick={() => openSettings(bucket)} />
  </>
);

function Listing({
  listing,
  search,
  ...props
}: {
  listing: ObjectListing;
  search: string;
  folder: string;
  view: View;
}) {
  const items = listing.items.filter(
    ({ key, size }) => key !== props.folder || size > 0 || props.view === 'versions',
  );
  if (items.length + listing.folders.length > 0)
    return <Entries listing={{ ...listing, items }} {...props} />;
  return (
    <Empty
      icon={search ? 'search' : 'folder'}
      title={search ? 'No name is like that' : 'Nothing here yet'}
    >
      {search === '' && listing.bucket.canWrite && 'Drop files or folders anywhere on this page.'}
    </Empty>
  );
}

export function BrowserPage({ params, permissions }: PageProps) {
  const bucket = params.get('bucket') ?? '';
  const folder = params.get('prefix') ?? '';
  const [search, setSearch] = useState('');
  const [view, setView] = useState<View>(
    VIEWS.find((one) => one === params.get('view')) ?? 'current',
  );
  const [order, setOrder] = useState('name');
  const paging = usePaging<string>(`${view} ${order} ${search}`);
  // Up to its last slash, the text names a folder.
  const end = search.lastIndexOf('/') + 1;
  const query = {
    bucket,
    prefix: folder + search.slice(0, end),
    search: search.slice(end),
    order,
    cursor: paging.cursor,
    ...(view !== 'current' && { [view]: true }),
  };
  const resource = useResource<ObjectListing>('store/objects', query);
  const info = resource.data?.bucket;
  const [parent, name] = splitKey(folder);
  const above =
    folder === '' ? (
      <a href={link('buckets')}>Buckets</a>
    ) : (
      <Crumbs bucket={bucket} prefix={parent} />
    );
  const tools = (
    <>
      {(info?.versioning || view !== 'current') && <ViewSwitches view={view} onChange={setView} />}
      <Order value={order} onChange={setOrder} />
      <Search label="Search in names" value={search} onInput={setSearch} />
    </>
  );
  return (
    <>
      <Header title={name || bucket} above={above} badge={info && <BucketTraits bucket={info} />}>
        {resource.error?.status === 403 && (
          <Button label="Go to a folder" onClick={() => openFolder(bucket, folder)} />
        )}
        {permissions.manageKeys && (
          <Button label="History" onClick={() => openHistory(bucket, folder)} />
        )}
        {info?.owner !== undefined && <OwnerButtons bucket={bucket} />}
        {folder === '' && view !== 'current' && info?.canDeleteVersions && (
          <Button label="Empty the bucket" onClick={() => emptyBucket(bucket)} />
        )}
        {info?.canWrite && <UploadButtons bucket={bucket} folder={folder} />}
      </Header>
      <Card title="Objects" aside={tools}>
        <Loaded resource={resource}>
          {(listing) => (
            <div>
              {listing.limitedTo && <Limit entries={listing.limitedTo} />}
              <Listing key={view} listing={listing} search={search} folder={folder} view={view} />
              <Pager paging={paging} next={listing.next} />
            </div>
          )}
        </Loaded>
      </Card>
    </>
  );
}
