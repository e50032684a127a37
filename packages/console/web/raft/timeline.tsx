import type { ClusterEvent } from '../../src/api/raft.js';
import { useResource } from '../api.js';
import { Card, Empty, Header, Loaded, Name } from '../components/basics.js';
import { Pager, usePaging } from '../components/pager.js';
import { date, time } from '../format.js';
import { link } from '../router.js';

const PAGE_SIZE = 50;
const DAY_MS = 86_400_000;

export function Events({
  events,
  withGroups,
}: {
  events: readonly ClusterEvent[];
  withGroups?: boolean;
}) {
  if (events.length === 0) {
    return (
      <Empty icon="clock" title="Nothing has happened yet">
        Elections and membership changes appear here while the console runs.
      </Empty>
    );
  }
  return (
    <ol class="events">
      {events.map(({ id, atMs, kind, group, text }) => (
        <li key={id} class={kind}>
          <time title={date(atMs)}>{(Date.now() - atMs < DAY_MS ? time : date)(atMs)}</time>
          <Name text={text} />
          {withGroups && group !== null && (
            <a class="mono" href={link('group', { id: group })}>
              {group}
            </a>
          )}
        </li>
      ))}
    </ol>
  );
}

export function TimelinePage() {
  const resource = useResource<{ events: ClusterEvent[] }>('raft/events', {}, true);
  const paging = usePaging<number>('');
  const from = paging.cursor ?? 0;
  const to = from + PAGE_SIZE;
  return (
    <>
      <Header title="Timeline" />
      <Loaded resource={resource}>
        {({ events }) => (
          <Card title="All groups" aside="Newest first">
            <Events events={events.slice(from, to)} withGroups />
            <Pager paging={paging} next={to < events.length ? to : null} />
          </Card>
        )}
      </Loaded>
    </>
  );
}
