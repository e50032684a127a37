import { useState } from 'preact/hooks';
import type { GroupList, GroupSummary, ServerReport } from '../../src/api/raft.js';
import { useResource } from '../api.js';
import {
  Badge,
  Card,
  Empty,
  Header,
  Loaded,
  Name,
  Search,
  Spinner,
  Stat,
  Table,
} from '../components/basics.js';
import { Pager, usePaging } from '../components/pager.js';
import { count, decimal, NONE, plural, visible } from '../format.js';
import { link } from '../router.js';
import { Health, roleText, roleTone } from './labels.js';

const PAGE_SIZE = 25;

export function GroupsPage() {
  const [search, setSearch] = useState('');
  const paging = usePaging<number>(search);
  const offset = paging.cursor ?? 0;
  const resource = useResource<GroupList>(
    'raft/groups',
    { search, offset, limit: PAGE_SIZE },
    true,
  );
  const content = (list: GroupList) => (
    <>
      <Totals list={list} />
      <Card
        title="Groups"
        aside={<Search label="Filter by group or member" value={search} onInput={setSearch} />}
      >
        {list.groups.length > 0 ? (
          <Table head={['Group', 'Health', 'Leader', 'Members', '#Term', '#Commits/s', '#Lag']}>
            {list.groups.map((group) => (
              <GroupRow key={group.id} group={group} />
            ))}
          </Table>
        ) : (
          <Empty icon="search" title={search === '' ? 'No groups found' : 'No group matches'}>
            {search === '' && 'No server that replies has a group. Check the servers below.'}
          </Empty>
        )}
        <Pager
          paging={paging}
          next={offset + PAGE_SIZE < list.matches ? offset + PAGE_SIZE : null}
        />
      </Card>
      <Card title="Servers">
        <Table head={['Server', 'State', 'Address', '#Groups', '#Leads']}>
          {list.servers.map((server) => (
            <ServerRow key={server.address} server={server} />
          ))}
        </Table>
      </Card>
    </>
  );
  return (
    <>
      <Header title="Cluster" />
      <Loaded resource={resource}>{(list) => (list.isReady ? content(list) : <Spinner />)}</Loaded>
    </>
  );
}

function Totals({ list: { counts, servers, commitsPerSecond } }: { list: GroupList }) {
  const { error, warning, unknown, healthy } = counts;
  const silent = servers.filter((server) => server.error !== null).length;
  const tone = error > 0 ? 'error' : warning > 0 ? 'warning' : undefined;
  return (
    <dl class="stats">
      <Stat label="Groups" value={count(error + warning + unknown + healthy)}>
        {count(healthy)} healthy{unknown > 0 && `, ${count(unknown)} being checked`}
      </Stat>
      <Stat label="Need attention" value={count(error + warning)} tone={tone}>
        {plural(error, 'error')}, {plural(warning, 'warning')}
      </Stat>
      <Stat
        label="Servers"
        value={`${servers.length - silent} of ${servers.length}`}
        tone={silent > 0 ? 'error' : undefined}
      >
        {silent === 0 ? 'all reply' : `${silent} without a reply`}
      </Stat>
      <Stat label="Commit rate" value={count(commitsPerSecond)}>
        entries a second
      </Stat>
    </dl>
  );
}

function GroupRow({ group }: { group: GroupSummary }) {
  const { id, health, leader, members, term, commitsPerSecond, lag } = group;
  const roles = members
    .map((member) => `${visible(member.id)}: ${roleText(member.role)}`)
    .join(', ');
  return (
    <tr class={health === 'unknown' ? 'stale' : ''}>
      <td>
        <a class="mono" href={link('group', { id })}>
          {id}
        </a>
      </td>
      <td>
        <Health health={health} />
      </td>
      <td>
        <Name text={leader ?? NONE} />
      </td>
      <td>
        <span class="dots" role="img" aria-label={roles} title={roles}>
          {members.map((member) => (
            <i key={member.id} class={roleTone(member.role)} />
          ))}
        </span>
      </td>
      <td class="number">{count(term)}</td>
      <td class="number">{decimal(commitsPerSecond)}</td>
      <td class="number">{count(lag)}</td>
    </tr>
  );
}

const ServerRow = ({
  server: { id, address, error, groups, leaderships },
}: {
  server: ServerReport;
}) => (
  <tr>
    <td class="strong">
      <Name text={id} />
    </td>
    <td>
      {error === null ? <Badge tone="good">Replies</Badge> : <Badge tone="error">No reply</Badge>}
      {error !== null && (
        <p class="detail">
          <Name text={error} />
        </p>
      )}
    </td>
    <td class="mono">
      <Name text={address} />
    </td>
    <td class="number">{error === null ? count(groups) : NONE}</td>
    <td class="number">{error === null ? count(leaderships) : NONE}</td>
  </tr>
);
