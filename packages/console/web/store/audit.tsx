/** Who has recently done what. */
import type { AuditEntry, AuditListing } from '../../src/api/audit.js';
import { reload, useResource } from '../api.js';
import { Badge, Card, Empty, Header, Loaded, Name, Table } from '../components/basics.js';
import { Choice, Field, textOf } from '../components/dialog.js';
import { count, instant, NONE } from '../format.js';
import { link, type PageProps } from '../router.js';

const KINDS = [
  ['changes', 'Changes and sign-ins'],
  ['deletions', 'Only deletions'],
  ['all', 'Also reads'],
] as const;

const WAYS: Readonly<Record<string, string>> = {
  s3: 'S3',
  sts: 'STS',
  admin: 'mc admin',
  console: 'Console',
  client: 'Command or client',
  ozone: 'Ozone',
  lifecycle: 'Lifecycle rule',
};

/** Opens the records of the objects whose keys begin with `prefix`. */
export function openHistory(bucket: string, prefix: string): void {
  location.hash = link('audit', { bucket, prefix });
}

function search(form: HTMLFormElement): void {
  const fields = new FormData(form);
  const [bucket, user, kinds] = ['bucket', 'user', 'kinds'].map((name) => textOf(fields, name));
  const target = link('audit', { bucket, prefix: String(fields.get('prefix')), user, kinds });
  if (location.hash === target) reload();
  else location.hash = target;
}

export function AuditPage({ params }: PageProps) {
  const [bucket, prefix, user, kinds] = ['bucket', 'prefix', 'user', 'kinds'].map(
    (name) => params.get(name) ?? undefined,
  );
  const resource = useResource<AuditListing>('store/audit', { bucket, prefix, user, kinds });
  return (
    <>
      <Header title="Audit log" />
      <form
        class="card filters"
        onSubmit={(event) => {
          event.preventDefault();
          search(event.currentTarget);
        }}
      >
        <Field label="Bucket" name="bucket" value={bucket} hint="Any" isOptional />
        <Field label="Key begins with" name="prefix" value={prefix} hint="Anything" isOptional />
        <Field label="User or access key" name="user" value={user} hint="Anyone" isOptional />
        <Choice label="Show" name="kinds" options={KINDS} value={kinds} />
        <button type="submit" class="primary">
          Search
        </button>
      </form>
      <Loaded resource={resource}>{(listing) => <Records {...listing} />}</Loaded>
    </>
  );
}

function Records({ isOn, records, gaps }: AuditListing) {
  if (!isOn) {
    return (
      <div class="card">
        <Empty icon="clock" title="The audit log is off">
          Start the node with <code>--audit-log FILE</code> to record who does what.
        </Empty>
      </div>
    );
  }
  return (
    <Card
      title="Recent actions"
      aside={records.length > 0 && `The newest ${count(records.length)}`}
    >
      {gaps.map((gap) => (
        <p key={gap} class="line">
          <Name text={`${gap}.`} />
        </p>
      ))}
      {records.length === 0 ? (
        <Empty icon="search" title="No recent record fits">
          Older records are in the rotated files of the audit log, or at its webhook.
        </Empty>
      ) : (
        <Table head={['Time', 'Who', 'Action', 'On']} stacks>
          {records.map((record, at) => (
            <Row key={`${at} ${record.time}`} record={record} />
          ))}
        </Table>
      )}
    </Card>
  );
}

function subjectsOf({ api, tags }: AuditEntry): string[] {
  const { objects: total = '0', ...facts } = tags ?? {};
  const objects = api.objects?.length
    ? api.objects
    : [{ objectName: api.object ?? '', versionId: api.versionId, error: undefined }];
  const names = objects.map(({ objectName, versionId, error }) => {
    const path = [api.bucket, objectName].filter(Boolean).join('/');
    return `${path}${versionId ? `, version ${versionId}` : ''}${error ? ` (${error})` : ''}`;
  });
  const more = Number(total) - objects.length;
  const details = Object.entries(facts).map(([name, value]) => `${name}: ${value}`);
  return [...names, more > 0 ? `and ${count(more)} more` : '', ...details].filter(Boolean);
}

function Row({ record }: { record: AuditEntry }) {
  const { time, via, user, accessKey, remotehost, error, api } = record;
  const nobody = accessKey === undefined ? 'Not logged in' : `Someone as ${accessKey}`;
  const key = user !== undefined && accessKey !== user && accessKey;
  return (
    <tr>
      <td class="instant">{instant(Date.parse(time))}</td>
      <td>
        <p class="strong">
          <Name text={user ?? (via === 'lifecycle' || via === 'store' ? 'The store' : nobody)} />
        </p>
        <p class="detail">
          <Name text={[WAYS[via], remotehost, key].filter(Boolean).join(', ') || NONE} />
        </p>
      </td>
      <td>
        <span class="chips">
          <Name text={api.name} />
          {error && <Badge tone="error">{error}</Badge>}
        </span>
      </td>
      <td class="wide">
        {subjectsOf(record).map((text, at) => (
          <p key={`${at} ${text}`}>
            <Name text={text} />
          </p>
        ))}
      </td>
    </tr>
  );
}
