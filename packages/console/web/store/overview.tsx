/** The first page, for someone who owns a server and does not know how the store works inside. */
import type {
  DatanodeStatus,
  DiskStatus,
  StorageStatus,
  StoreReport,
  ThroughputSample,
} from '../../src/api/store.js';
import { useResource } from '../api.js';
import {
  Badge,
  Bar,
  Card,
  Findings,
  Header,
  Loaded,
  Name,
  Stat,
  Table,
  type Tone,
} from '../components/basics.js';
import { Chart } from '../components/chart.js';
import { bytes, bytesPerSecond, count, date, duration, NONE, plural } from '../format.js';
import { link } from '../router.js';
import { NodeState } from './labels.js';
import { Survives } from './redundancy.js';

const DISK: Record<NonNullable<DiskStatus['state']>, readonly [Tone, string]> = {
  healthy: ['good', 'Healthy'],
  slow: ['warning', 'Slow'],
  'read-only': ['error', 'Read-only'],
  hung: ['error', 'Hung'],
  failing: ['error', 'Failed'],
  absent: ['error', 'Absent'],
};

const THROUGHPUT = [
  ['Written', (sample: ThroughputSample) => sample.written],
  ['Read', (sample: ThroughputSample) => sample.read],
] as const;

function Verdict({ report: { findings, storage } }: { report: StoreReport }) {
  if (findings.some(({ severity }) => severity === 'error'))
    return <Badge tone="error">Error</Badge>;
  const isWell =
    findings.length === 0 && storage?.nodes.every(({ health }) => health === 'healthy');
  return isWell ? <Badge tone="good">Healthy</Badge> : <Badge tone="warning">Warning</Badge>;
}

export function OverviewPage() {
  const resource = useResource<StoreReport>('store/status', {}, true);
  const { data, isStale } = resource;
  return (
    <>
      <Header title="Overview" badge={data && !isStale && <Verdict report={data} />} />
      <Loaded resource={resource}>
        {(report) => (
          <>
            <Findings findings={report.findings} />
            <Totals report={report} />
            <Protection report={report} />
            {report.storage && <Drives storage={report.storage} />}
            <Chart
              title="Recent traffic of all drives"
              samples={report.throughput}
              series={THROUGHPUT}
              format={bytesPerSecond}
              minimum={2 ** 20}
              isBytes
              whenEmpty={report.storage ? 'Measuring…' : 'Unknown'}
            />
          </>
        )}
      </Loaded>
    </>
  );
}

const stateOf = ({ state = 'healthy', failure }: DiskStatus) =>
  DISK[failure !== null && (state === 'healthy' || state === 'slow') ? 'failing' : state];

const isUnheard = ({ disks }: DatanodeStatus): boolean => disks.length === 0;

/**
 * Folders on one drive count once, and the drive is well only if all of them are. A server whose
 * drives are unknown has at least one.
 */
function countDrives(nodes: readonly DatanodeStatus[]): { all: number; well: number } {
  const isWell = new Map<string, boolean>();
  for (const { id, health, disks } of nodes) {
    for (const disk of disks) {
      const drive = `${id} ${disk.drive ?? disk.path}`;
      const works = health === 'healthy' && stateOf(disk)[0] !== 'error';
      isWell.set(drive, works && isWell.get(drive) !== false);
    }
  }
  const all = isWell.size + nodes.filter(isUnheard).length;
  return { all, well: [...isWell.values()].filter(Boolean).length };
}

function Totals({ report: { namespace, storage } }: { report: StoreReport }) {
  const nodes = storage?.nodes ?? [];
  const up = nodes.filter(({ health }) => health === 'healthy').length;
  const { all, well } = countDrives(nodes);
  const ofServers = nodes.length > 1 ? `, on ${up} of ${nodes.length} servers` : '';
  return (
    <dl class="stats">
      <Stat label="Stored" value={bytes(namespace?.usedBytes)}>
        {namespace ? 'the size of all objects' : 'unknown'}
      </Stat>
      <Stat label="Objects" value={count(namespace?.objects)}>
        {namespace ? `in ${plural(namespace.buckets, 'bucket')}` : 'unknown'}
      </Stat>
      <Stat label="Room for objects" value={bytes(storage?.usableBytes)}>
        {storage ? 'estimated, after redundancy' : 'unknown'}
      </Stat>
      <Stat
        label="Drives"
        value={storage ? `${well} of ${all}` : NONE}
        tone={well < all || up < nodes.length ? 'error' : undefined}
      >
        {storage ? `working${ofServers}` : 'unknown'}
      </Stat>
    </dl>
  );
}

const ago = (ms: number): string => `${duration(Math.max(0, Date.now() - ms))} ago`;

function Repair({ storage }: { storage: StorageStatus | null }) {
  const label = 'Repair';
  if (storage === null)
    return (
      <Stat label={label} value={NONE}>
        unknown
      </Stat>
    );
  const { underReplicated, missing } = storage.containers;
  const details = <a href={link('internals')}>Details</a>;
  if (missing > 0)
    return (
      <Stat label={label} value="Data is missing" tone="error">
        {details}
      </Stat>
    );
  if (underReplicated === 0) return <Stat label={label} value="None is due" />;
  const value = storage.repairs.length > 0 ? 'Running' : 'Waiting';
  return (
    <Stat label={label} value={value} tone="warning">
      some data lacks a copy. {details}
    </Stat>
  );
}

function SecondSite({ site }: Pick<StoreReport, 'site'>) {
  const label = site?.role === 'standby' ? 'This standby' : 'Copy at a second site';
  if (site === undefined)
    return (
      <Stat label={label} value="None">
        objects exist only here
      </Stat>
    );
  const { completeMs, failure, except } = site;
  return (
    <Stat
      label={label}
      value={completeMs === null ? 'Not complete yet' : ago(completeMs)}
      tone={failure !== null || completeMs === null ? 'warning' : undefined}
    >
      {failure !== null && 'the last round has failed; '}
      {completeMs !== null && `complete up to ${date(completeMs)}`}
      {except.length > 0 && `${completeMs === null ? '' : ', '}without ${except.join(', ')}`}
    </Stat>
  );
}

const Protection = ({ report: { storage, backupMs, site } }: { report: StoreReport }) => (
  <dl class="stats small">
    <Survives survives={storage?.redundancy?.survives} />
    <Repair storage={storage} />
    <Stat label="Last backup" value={backupMs === undefined ? 'None known' : ago(backupMs)}>
      of names and settings, on these drives
    </Stat>
    <SecondSite {...(site && { site })} />
  </dl>
);

function DriveRow({
  node,
  disk,
  isAlone,
}: {
  node: DatanodeStatus;
  disk: DiskStatus;
  isAlone: boolean;
}) {
  const { path, drive, usedBytes, freeBytes, failure, isEmptying } = disk;
  const [tone, state] = stateOf(disk);
  const isUp = node.health === 'healthy';
  const isKnown = isUp && failure === null;
  const isShared = drive && node.disks.some((one) => one !== disk && one.drive === drive);
  const notes = [!isAlone && node.address, isShared && 'shares its drive', failure];
  return (
    <tr>
      <td>
        <span class="mono">
          <Name text={path} />
        </span>
        <p class="detail">
          <Name text={notes.filter(Boolean).join('; ')} />
        </p>
      </td>
      <td>
        {isUp ? (
          <span class="chips">
            <Badge tone={tone}>{state}</Badge>
            {isEmptying && <Badge tone="warning">Emptying</Badge>}
          </span>
        ) : (
          <NodeState node={node} />
        )}
      </td>
      <td>{isKnown && <Bar label="Space used" value={usedBytes} max={usedBytes + freeBytes} />}</td>
      <td class="number">{isKnown ? `${bytes(usedBytes)} used` : NONE}</td>
      <td class="number">{isKnown ? `${bytes(freeBytes)} free` : NONE}</td>
    </tr>
  );
}

/** A new leader of the SCM knows the drives only of the servers that it has heard from. */
const UnheardServerRow = ({ node }: { node: DatanodeStatus }) => (
  <tr>
    <td>
      Unknown drives
      <p class="detail">
        <Name text={node.address} />
      </p>
    </td>
    <td>
      <NodeState node={node} />
    </td>
    <td />
    <td class="number">{NONE}</td>
    <td class="number">{NONE}</td>
  </tr>
);

const Drives = ({ storage: { nodes } }: { storage: StorageStatus }) => (
  <Card title="Drives" aside={<a href={link('nodes')}>Manage drives and servers</a>}>
    <Table head={['Folder', 'State', '_Use', '#Used', '#Free']} stacks>
      {nodes.filter(isUnheard).map((node) => (
        <UnheardServerRow key={node.id} node={node} />
      ))}
      {nodes.flatMap((node) =>
        node.disks.map((disk) => (
          <DriveRow
            key={`${node.id} ${disk.path}`}
            node={node}
            disk={disk}
            isAlone={nodes.length === 1}
          />
        )),
      )}
    </Table>
  </Card>
);
