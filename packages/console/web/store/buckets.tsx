import { useState } from 'preact/hooks';
import type { BucketListing, BucketSummary, Place, VisibleBucket } from '../../src/api/store.js';
import { request, useResource } from '../api.js';
import {
  Badge,
  Button,
  Card,
  Empty,
  Header,
  IconButton,
  Loaded,
  Name,
  Search,
  Table,
} from '../components/basics.js';
import { Check, dialog, Field, textOf } from '../components/dialog.js';
import { Icon } from '../components/icon.js';
import { Pager, usePaging } from '../components/pager.js';
import { bytes, count, date } from '../format.js';
import { link, type PageProps } from '../router.js';
import { emptyBucket } from './objects/batches.js';
import { RedundancyField } from './settings/redundancy.js';

function createBucket(isAdmin: boolean): void {
  const run = async (fields: FormData) => {
    const name = textOf(fields, 'name');
    const redundancy = (isAdmin && textOf(fields, 'redundancy')) || undefined;
    await request('POST', 'store/buckets', {
      body: { name, isVersioned: fields.has('isVersioned'), redundancy },
    });
    return `Created ${name}`;
  };
  dialog.set({
    title: 'New bucket',
    body: (
      <>
        <Field label="Name" name="name" hint="3 to 63 lower-case letters, digits, dots or dashes" />
        {isAdmin && <RedundancyField />}
        <Check label="Keep earlier versions of objects" name="isVersioned" />
      </>
    ),
    action: { label: 'Create bucket', run },
  });
}

/** For an access key that may use a folder, but may not list what is above it. */
export function openFolder(bucket = '', folder = ''): void {
  const run = (fields: FormData) => {
    const [name, path] = [textOf(fields, 'bucket'), String(fields.get('prefix'))];
    const prefix = path === '' || path.endsWith('/') ? path : `${path}/`;
    location.hash = link('browse', { bucket: name, prefix });
    return Promise.resolve(`Opened ${name}/${prefix}`);
  };
  dialog.set({
    title: 'Go to a folder',
    body: (
      <>
        <Field label="Bucket" name="bucket" value={bucket} />
        <Field
          label="Folder"
          name="prefix"
          hint="Optional: reports/2030/"
          value={folder}
          isOptional
        />
      </>
    ),
    action: { label: 'Open', run },
  });
}

export function openSettings(bucket: string): void {
  location.hash = link('settings', { bucket });
}

function deleteBucket(name: string): void {
  const run = async () => {
    await request('DELETE', 'store/buckets', { query: { name } });
    return `Deleted ${name}`;
  };
  dialog.set({
    title: `Delete the bucket ${name}?`,
    body: (
      <>
        <p>Only an empty bucket can be deleted. Earlier versions and delete markers count too.</p>
        <div class="chips">
          <Button label="Empty the bucket" onClick={() => emptyBucket(name)} />
        </div>
      </>
    ),
    action: { label: 'Delete bucket', isDangerous: true, run },
  });
}

export const BucketTraits = ({ bucket }: { bucket: VisibleBucket }) => (
  <span class="chips">
    {bucket.versioning === 'enabled' && <Badge>Versioned</Badge>}
    {bucket.isPublic && <Badge tone="warning">Public</Badge>}
    {!bucket.canWrite && <Badge>Read-only</Badge>}
  </span>
);

function NoBucket({ isSearch, isRefused }: { isSearch: boolean; isRefused: boolean }) {
  if (isSearch || !isRefused)
    return <Empty icon="bucket" title={isSearch ? 'No bucket matches' : 'No buckets yet'} />;
  return (
    <Empty icon="bucket" title="This access key may not list buckets">
      If you know the name of a bucket, choose “Go to a folder”. Otherwise ask an administrator.
    </Empty>
  );
}

const Places = ({ places }: { places: readonly Place[] }) => (
  <Table head={['Shared with you']}>
    {places.map(({ bucket, prefix }) => (
      <tr key={`${bucket}/${prefix}`}>
        <td class="wide">
          <a class="entry" href={link('browse', { bucket, prefix })}>
            <Icon name={prefix ? 'folder' : 'bucket'} />
            <Name text={prefix ? `${bucket}/${prefix}` : bucket} />
          </a>
        </td>
      </tr>
    ))}
  </Table>
);

export function BucketsPage({ permissions }: PageProps) {
  const [prefix, setPrefix] = useState('');
  const paging = usePaging<string>(prefix);
  const resource = useResource<BucketListing>('store/buckets', {
    prefix,
    cursor: paging.cursor,
  });
  return (
    <>
      <Header title="Buckets">
        {resource.data?.isRefused && <Button label="Go to a folder" onClick={openFolder} />}
        {permissions.createBuckets && (
          <button
            type="button"
            class="primary"
            onClick={() => createBucket(permissions.manageKeys)}
          >
            <Icon name="plus" />
            New bucket
          </button>
        )}
      </Header>
      <Card
        title="Your buckets"
        aside={<Search label="Search by prefix" value={prefix} onInput={setPrefix} />}
      >
        <Loaded resource={resource}>
          {({ items, next, isRefused, places = [] }) => (
            <div>
              {places.length > 0 && <Places places={places} />}
              {items.length > 0 && (
                <Table head={['Name', 'Owner', '@Created', '#Objects', '#Size', '_Actions']}>
                  {items.map((bucket) => (
                    <BucketRow key={bucket.name} bucket={bucket} />
                  ))}
                </Table>
              )}
              {items.length + places.length === 0 && (
                <NoBucket isSearch={prefix !== ''} isRefused={isRefused === true} />
              )}
              <Pager paging={paging} next={next} />
            </div>
          )}
        </Loaded>
      </Card>
    </>
  );
}

const BucketRow = ({ bucket }: { bucket: BucketSummary }) => (
  <tr>
    <td class="wide">
      <span class="chips">
        <a class="entry" href={link('browse', { bucket: bucket.name })}>
          <Icon name="bucket" />
          <Name text={bucket.name} />
        </a>
        <BucketTraits bucket={bucket} />
      </span>
    </td>
    <td>
      <Name text={bucket.owner} />
    </td>
    <td class="when">{date(bucket.createdMs)}</td>
    <td class="number">{count(bucket.objects)}</td>
    <td class="number">{bytes(bucket.usedBytes)}</td>
    <td class="buttons">
      <IconButton
        icon="sliders"
        label={`Settings of ${bucket.name}`}
        onClick={() => openSettings(bucket.name)}
      />
      {bucket.canWrite && (
        <IconButton
          icon="trash"
          label={`Delete ${bucket.name}`}
          onClick={() => deleteBucket(bucket.name)}
        />
      )}
    </td>
  </tr>
);
