import type { ObjectPlacement, ObjectReport } from '../../../src/api/store.js';
import { useResource } from '../../api.js';
import { Badge, Button, Card, Header, Loaded, Name, Table } from '../../components/basics.js';
import { Icon } from '../../components/icon.js';
import { bytes, capitalized, count, date, NONE, plural } from '../../format.js';
import type { PageProps } from '../../router.js';
import { openHistory } from '../audit.js';
import { ContainerHealth, Replicas } from '../labels.js';
import {
  Crumbs,
  download,
  RowActions,
  remove,
  rename,
  share,
  splitKey,
  type Target,
} from './object-actions.js';
import { type Current, EditButtons } from './object-editors.js';
import { PreviewCard } from './preview.js';

export function ObjectPage({ params, permissions }: PageProps) {
  const target = { bucket: params.get('bucket') ?? '', key: params.get('key') ?? '' };
  const resource = useResource<ObjectReport>('store/object', target);
  const { data } = resource;
  const [folder, name] = splitKey(target.key);
  const badge = data?.current === null && <Badge tone="warning">Deleted</Badge>;
  return (
    <>
      <Header title={name} above={<Crumbs bucket={target.bucket} prefix={folder} />} badge={badge}>
        {permissions.manageKeys && (
          <Button label="History" onClick={() => openHistory(target.bucket, target.key)} />
        )}
        {data?.current && (
          <>
            {(data.bucket.canDelete ?? data.bucket.canWrite) && (
              <button type="button" onClick={() => remove(target, data.bucket)}>
                <Icon name="trash" />
                Delete
              </button>
            )}
            {data.bucket.canWrite && data.bucket.canDelete && (
              <button type="button" onClick={() => rename(target, data.bucket)}>
                <Icon name="pencil" />
                Rename
              </button>
            )}
            <button type="button" onClick={() => share(target)}>
              <Icon name="share" />
              Share
            </button>
            <button type="button" class="primary" onClick={() => download(target)}>
              <Icon name="download" />
              Download
            </button>
          </>
        )}
      </Header>
      <Loaded resource={resource}>
        {(report) => (
          <>
            {report.current && (
              <PreviewCard key={report.current.etag} target={target} size={report.current.size} />
            )}
            {report.current && <Details object={{ ...report.current, bucket: target.bucket }} />}
            {report.current && <Placement target={target} />}
            {report.versions.length > 0 && <Versions report={report} />}
          </>
        )}
      </Loaded>
    </>
  );
}

const ENCRYPTION = {
  store: "With the store's key (SSE-S3)",
  customer: "With a client's key (SSE-C), so the console cannot read it",
};

function protectionOf({ encryption, retention, hasLegalHold }: Current): [string, string][] {
  const facts: [string, string][] = [['Encryption', encryption ? ENCRYPTION[encryption] : 'None']];
  if (retention !== undefined) {
    const mode = retention.mode.toLowerCase();
    facts.push(['Retention', `Until ${date(retention.untilMs)}, in ${mode} mode`]);
  }
  if (hasLegalHold) facts.push(['Legal hold', 'On']);
  return facts;
}

function Details({ object }: { object: Current & { bucket: string } }) {
  const facts: (readonly [string, string])[] = [
    [
      'Size',
      object.size < 1024
        ? bytes(object.size)
        : `${bytes(object.size)} (${count(object.size)} bytes)`,
    ],
    ['Modified', date(object.modifiedMs)],
    ['Content type', object.contentType ?? NONE],
    ...(object.headers ?? []).map(
      ([name, value]) => [capitalized(name.replaceAll('-', ' ')), value] as const,
    ),
    ['Key', object.key],
    ['Owner', object.owner || 'Not public'],
    ['ETag', object.etag],
    ...protectionOf(object),
    ...object.metadata.map(([name, value]) => [`Metadata: ${name}`, value] as const),
    ...object.tags.map(([name, value]) => [`Tag: ${name}`, value] as const),
  ];
  return (
    <Card title="Details" aside={<EditButtons object={object} />}>
      <dl class="facts">
        {facts.map(([name, value]) => (
          <div key={name}>
            <dt>
              <Name text={name} />
            </dt>
            <dd>
              <Name text={value} />
            </dd>
          </div>
        ))}
      </dl>
    </Card>
  );
}

function Placement({ target }: { target: Target }) {
  const resource = useResource<ObjectPlacement>('store/replicas', { ...target }, true);
  const { containerCount = 0, containers = [] } = resource.data ?? {};
  if (resource.error?.status === 403) return null;
  const shown = containers.length < containerCount ? `The first ${containers.length} of ` : '';
  return (
    <Card
      title={containers.some(({ code }) => code) ? 'Placement' : 'Replicas'}
      aside={containerCount > 0 && shown + plural(containerCount, 'container')}
    >
      <Loaded resource={resource}>
        {() =>
          containerCount === 0 ? (
            <p class="line">It has no blocks: it is empty, or still stored with its metadata.</p>
          ) : (
            <Table head={['Container', 'State', 'Where', '#Of this object']}>
              {containers.map((container) => (
                <tr key={container.id}>
                  <td class="strong">{container.id}</td>
                  <td>
                    <ContainerHealth container={container} />
                  </td>
                  <td>
                    <Replicas container={container} />
                  </td>
                  <td class="number">{bytes(container.objectBytes)}</td>
                </tr>
              ))}
            </Table>
          )
        }
      </Loaded>
    </Card>
  );
}

const Versions = ({ report: { bucket, versions, hasMoreVersions } }: { report: ObjectReport }) => (
  <Card
    title="Versions"
    aside={
      hasMoreVersions && `The newest ${versions.length}; “Show versions” in the folder lists all`
    }
  >
    <Table head={['Version', '@Modified', '#Size', '_Actions']}>
      {versions.map((version) => (
        <tr key={version.versionId}>
          <td class="wide">
            <span class="chips">
              <span class="mono">
                <Name text={version.versionId} />
              </span>
              {version.isLatest && <Badge tone="accent">Latest</Badge>}
              {version.isDeleteMarker && <Badge tone="warning">Delete marker</Badge>}
            </span>
          </td>
          <td class="when">{date(version.modifiedMs)}</td>
          <td class="number">{version.isDeleteMarker ? NONE : bytes(version.size)}</td>
          <RowActions bucket={bucket} object={version} isVersion />
        </tr>
      ))}
    </Table>
  </Card>
);
