import type { SnapshotDifference, SnapshotListing, SnapshotPlan } from '../../src/api/snapshots.js';
import type { Page } from '../../src/api/store.js';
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
  Table,
} from '../components/basics.js';
import { Check, dialog, Field, NumberField, textOf } from '../components/dialog.js';
import { Icon } from '../components/icon.js';
import { Pager, usePaging } from '../components/pager.js';
import { bytes, capitalized, count, date, duration } from '../format.js';
import { link, type PageProps } from '../router.js';
import { Crumbs } from './objects/object-actions.js';

const TONES = {
  created: 'good',
  modified: 'accent',
  deleted: 'error',
  renamed: 'neutral',
} as const;

export function openSnapshots(bucket: string): void {
  location.hash = link('snapshots', { bucket });
}

const act = async (body: object): Promise<string> =>
  (await request<{ message: string }>('POST', 'store/snapshots', { body })).message;

function create(bucket: string): void {
  const run = (fields: FormData) =>
    act({ action: 'create', bucket, name: textOf(fields, 'name') || undefined });
  dialog.set({
    title: `New snapshot of ${bucket}`,
    body: <Field label="Name" name="name" hint="Default: the time" isOptional />,
    action: { label: 'Create', run },
  });
}

function restore(bucket: string, name: string): void {
  const run = (fields: FormData) =>
    act({ action: 'restore', bucket, name, prefix: fields.get('prefix'), confirm: true });
  dialog.set({
    title: `Restore ${name}?`,
    body: (
      <>
        <p>
          Objects get the content that they had in the snapshot. Take a new snapshot first if you
          may need the present state.
        </p>
        <Field label="Only keys that start with" name="prefix" hint="Default: all" isOptional />
        <Check label="Delete the objects that were created since" name="sure" isRequired />
      </>
    ),
    action: { label: 'Restore', isDangerous: true, run },
  });
}

function remove(bucket: string, name: string): void {
  const run = () => act({ action: 'delete', bucket, name, confirm: true });
  dialog.set({
    title: `Delete the snapshot ${name}?`,
    body: <p>The objects that only this snapshot holds are lost. This cannot be undone.</p>,
    action: { label: 'Delete', isDangerous: true, run },
  });
}

function editSchedule(bucket: string, plan: SnapshotPlan | null): void {
  const run = (fields: FormData) => {
    const [everyMinutes, keep] = ['minutes', 'keep'].map((name) => Number(textOf(fields, name)));
    return act({
      action: 'schedule',
      bucket,
      schedule: everyMinutes ? { everyMinutes, keep } : null,
    });
  };
  dialog.set({
    title: `The snapshot schedule of ${bucket}`,
    body: (
      <>
        <p>
          Scheduled snapshots beyond the number to keep are deleted, oldest first. An empty interval
          ends the schedule.
        </p>
        <NumberField
          label="Minutes between snapshots"
          name="minutes"
          min={1}
          value={plan?.everyMinutes}
        />
        <NumberField label="Snapshots to keep" name="keep" min={1} value={plan?.keep ?? 24} />
      </>
    ),
    action: { label: 'Save', run },
  });
}

const scheduleText = (plan: SnapshotPlan | null): string =>
  plan === null
    ? 'No schedule'
    : `Every ${duration(plan.everyMinutes * 60_000)}, keeping ${count(plan.keep)}`;

function Rows({ bucket, listing }: { bucket: string; listing: SnapshotListing }) {
  if (listing.items.length === 0) return <Empty icon="clock" title="No snapshots yet" />;
  return (
    <Table head={['Name', '@Created', '#Objects', '#Size', '_Actions']}>
      {listing.items.map(({ name, ...snapshot }) => (
        <tr key={name}>
          <td class="wide">
            <a class="entry" href={link('browse', { bucket, prefix: `.snapshot/${name}/` })}>
              <Icon name="clock" />
              <Name text={name} />
            </a>
          </td>
          <td class="when">{date(snapshot.createdMs)}</td>
          <td class="number">{count(snapshot.objects)}</td>
          <td class="number">{bytes(snapshot.bytes)}</td>
          <td class="buttons">
            <Button
              label="Changes"
              isQuiet
              onClick={() => location.assign(link('changes', { bucket, name }))}
            />
            {listing.canManage && (
              <>
                <Button label="Restore" isQuiet onClick={() => restore(bucket, name)} />
                <IconButton
                  icon="trash"
                  label={`Delete ${name}`}
                  onClick={() => remove(bucket, name)}
                />
              </>
            )}
          </td>
        </tr>
      ))}
    </Table>
  );
}

export function SnapshotsPage({ params }: PageProps) {
  const bucket = params.get('bucket') ?? '';
  const paging = usePaging<string>(bucket);
  const resource = useResource<SnapshotListing>('store/snapshots', {
    bucket,
    cursor: paging.cursor,
  });
  const { data } = resource;
  return (
    <>
      <Header title="Snapshots" above={<Crumbs bucket={bucket} prefix="" />}>
        {data?.canManage && (
          <Button label="Schedule" onClick={() => editSchedule(bucket, data.schedule)} />
        )}
        {data?.canCreate && <Button label="New snapshot" onClick={() => create(bucket)} />}
      </Header>
      <Card title="Snapshots" aside={data && scheduleText(data.schedule)}>
        <Loaded resource={resource}>
          {(listing) => (
            <div>
              <Rows bucket={bucket} listing={listing} />
              <Pager paging={paging} next={listing.next} />
            </div>
          )}
        </Loaded>
      </Card>
    </>
  );
}

export function ChangesPage({ params }: PageProps) {
  const [bucket, name] = [params.get('bucket') ?? '', params.get('name') ?? ''];
  const paging = usePaging<string>(`${bucket} ${name}`);
  const query = { bucket, name, cursor: paging.cursor };
  const resource = useResource<Page<SnapshotDifference>>('store/changes', query);
  return (
    <>
      <Header title={name} above={<a href={link('snapshots', { bucket })}>Snapshots</a>} />
      <Card title="Changes since this snapshot">
        <Loaded resource={resource}>
          {({ items, next }) => (
            <div>
              {items.length === 0 ? (
                <Empty
                  icon="clock"
                  title={
                    paging.number === 1 && next === null
                      ? 'Nothing has changed'
                      : 'No changes on this page'
                  }
                />
              ) : (
                <Table head={['Change', 'Key']}>
                  {items.map(({ kind, key, to }) => (
                    <tr key={`${kind} ${key}`}>
                      <td>
                        <Badge tone={TONES[kind]}>{capitalized(kind)}</Badge>
                      </td>
                      <td class="wide">
                        <Name text={key} />
                        {to !== null && (
                          <>
                            {' '}
                            to <Name text={to} />
                          </>
                        )}
                      </td>
                    </tr>
                  ))}
                </Table>
              )}
              <Pager paging={paging} next={next} />
            </div>
          )}
        </Loaded>
      </Card>
    </>
  );
}
