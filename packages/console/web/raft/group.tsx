import type { GroupReport, GroupSample, MemberReport } from '../../src/api/raft.js';
import { useResource } from '../api.js';
import {
  Badge,
  Card,
  Findings,
  Header,
  IconButton,
  Loaded,
  Name,
  Spinner,
  Stale,
  Table,
} from '../components/basics.js';
import { Chart } from '../components/chart.js';
import { Icon } from '../components/icon.js';
import { bytes, count, decimal, duration, milliseconds } from '../format.js';
import { link, type PageProps } from '../router.js';
import { addMember, removeMember, takeSnapshot, transferLeadership } from './actions.js';
import { Health, roleText, roleTone } from './labels.js';
import { Events } from './timeline.js';
import { Topology } from './topology.js';

const HEAD = [
  'Member',
  'Role',
  '#Term',
  '#Committed',
  '#Applied',
  '#Lag',
  '#Snapshot',
  '#Log',
  '#Uptime',
];
const COMMITS = [['Rate', (sample: GroupSample) => sample.commitsPerSecond]] as const;
const LAG = [['Slowest', (sample: GroupSample) => sample.lag]] as const;
const LATENCY = [
  ['Write', (sample: GroupSample) => sample.writeMs],
  ['fsync', (sample: GroupSample) => sample.syncMs],
] as const;

export function GroupPage({ params, permissions: { changeCluster } }: PageProps) {
  const id = params.get('id') ?? '';
  const resource = useResource<GroupReport>('raft/group', { id }, true);
  const { data, isStale = false } = resource;
  const content = (group: GroupReport) => (
    <Stale isStale={!isStale && group.health === 'unknown'}>
      <Findings findings={group.findings} />
      <div class="columns">
        <Card title="Replication" aside={group.term !== null && `Term ${count(group.term)}`}>
          <Topology group={group} />
        </Card>
        <Card title="Timeline">
          <div class="tall">
            <Events events={group.events} />
          </div>
        </Card>
      </div>
      <Charts group={group} />
      <Card
        title="Members"
        aside={
          !changeCluster && (
            <span>
              To make changes, start with <code>--allow-changes</code>
            </span>
          )
        }
      >
        <Table head={changeCluster ? [...HEAD, '_Actions'] : HEAD}>
          {group.members.map((member) => (
            <MemberRow key={member.id} group={id} member={member} canChange={changeCluster} />
          ))}
        </Table>
      </Card>
    </Stale>
  );
  return (
    <>
      <Header
        title={id}
        above={<a href={link('groups')}>Groups</a>}
        badge={data && <Health health={isStale ? 'unknown' : data.health} />}
      >
        {changeCluster && data && (
          <button type="button" onClick={() => addMember(id)}>
            <Icon name="plus" />
            Add member
          </button>
        )}
      </Header>
      <Loaded resource={resource}>
        {(group) => (group.ageMs === null ? <Spinner /> : content(group))}
      </Loaded>
    </>
  );
}

function Charts({ group: { samples, members, leader } }: { group: GroupReport }) {
  const isRatis = members.some(({ id, uptimeMs }) => id === leader && uptimeMs === null);
  const noLatency = isRatis ? 'Ratis servers do not report latency.' : 'No writes yet.';
  const waiting = leader === null ? 'There is no leader.' : 'Measuring…';
  return (
    <div class="columns three">
      <Chart
        title="Commits a second"
        samples={samples}
        series={COMMITS}
        format={decimal}
        minimum={5}
        whenEmpty={waiting}
      />
      <Chart
        title="Latency"
        samples={samples}
        series={LATENCY}
        format={milliseconds}
        minimum={1}
        whenEmpty={noLatency}
      />
      <Chart
        title="Lag in entries"
        samples={samples}
        series={LAG}
        format={count}
        minimum={10}
        whenEmpty={waiting}
      />
    </div>
  );
}

function MemberRow({
  group,
  member,
  canChange,
}: {
  group: string;
  member: MemberReport;
  canChange: boolean;
}) {
  const { id, address, role, term, commitIndex, appliedIndex, lag, snapshotIndex } = member;
  const indices = { term, commitIndex, appliedIndex, lag, snapshotIndex };
  return (
    <tr>
      <td class="strong">
        <Name text={id} />
        <p class="detail mono">
          <Name text={address} />
        </p>
      </td>
      <td>
        <Badge tone={roleTone(role)}>{roleText(role)}</Badge>
      </td>
      {Object.entries(indices).map(([name, value]) => (
        <td key={name} class="number">
          {count(value !== null && value < 0 ? null : value)}
        </td>
      ))}
      <td class="number">{bytes(member.logBytes)}</td>
      <td class="number">{duration(member.uptimeMs)}</td>
      {canChange && (
        <td class="buttons">
          {role === 'FOLLOWER' && (
            <button type="button" class="quiet" onClick={() => transferLeadership(group, id)}>
              Make leader
            </button>
          )}
          {role !== null && (
            <button type="button" class="quiet" onClick={() => takeSnapshot(group, id)}>
              Snapshot
            </button>
          )}
          <IconButton icon="trash" label={`Remove ${id}`} onClick={() => removeMember(group, id)} />
        </td>
      )}
    </tr>
  );
}
