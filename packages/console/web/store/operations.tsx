import type { BalancerStatus, LossStatus, ScrubStatus } from '../../src/api/operations.js';
import type { DatanodeStatus, StoreReport } from '../../src/api/store.js';
import { useResource } from '../api.js';
import {
  Badge,
  Bar,
  Button,
  Card,
  Findings,
  Header,
  Loaded,
  Name,
  Stat,
  Table,
} from '../components/basics.js';
import { bytes, capitalized, count, date, decimal, NONE, plural } from '../format.js';
import type { PageProps } from '../router.js';
import { backUp, cancelScrub, freeze, scrub, unfreeze } from './operate.js';

export function OperationsPage({ permissions: { changeCluster } }: PageProps) {
  const resource = useResource<StoreReport>('store/status', {}, true);
  const { data } = resource;
  return (
    <>
      <Header title="Operations">
        {changeCluster && data && (
          <>
            <Button label="Back up now" onClick={backUp} />
            <Button label="Scrub all" onClick={() => scrub()} />
            {data.isFrozen ? (
              <Button label="Unfreeze" onClick={unfreeze} />
            ) : (
              <Button label="Freeze" onClick={freeze} />
            )}
          </>
        )}
      </Header>
      <Loaded resource={resource}>
        {(report) => (
          <>
            <Findings findings={report.findings} />
            <Summary report={report} />
            <Losses losses={report.losses} />
            {report.storage && <Scrubs nodes={report.storage.nodes} canChange={changeCluster} />}
            <Tasks report={report} />
            <Webhooks report={report} />
          </>
        )}
      </Loaded>
    </>
  );
}

function balancerNote({ state, moves, movingBytes, spreadPercent }: BalancerStatus): string {
  const spread = `the nodes' use differs by ${decimal(spreadPercent)} points`;
  if (state !== 'moving') return spread;
  return `${plural(moves, 'move')}, ${bytes(movingBytes)}; ${spread}`;
}

function SiteStat({ site }: { site: NonNullable<StoreReport['site']> }) {
  const { role, url, completeMs, leftBytes, failure, verifiedMs, except } = site;
  const notes = [
    url,
    except.length > 0 ? `without ${except.join(', ')}` : null,
    leftBytes ? `about ${bytes(leftBytes)} left` : null,
    failure === null ? null : 'the last round has failed',
    verifiedMs === null ? null : `verified ${date(verifiedMs)}`,
  ];
  return (
    <Stat
      label={role === 'standby' ? 'Standby complete up to' : 'Copy complete up to'}
      value={date(completeMs)}
      tone={failure !== null || completeMs === null ? 'warning' : undefined}
    >
      {notes.filter((note) => note !== null).join('; ')}
    </Stat>
  );
}

function Summary({ report: { isFrozen, backupMs, storage, site } }: { report: StoreReport }) {
  const balancer = storage?.balancer;
  const times = storage?.nodes.map((node) => node.scrub?.verifiedSinceMs ?? null) ?? [];
  const known = times.filter((time) => time !== null);
  const verifiedMs = known.length > 0 && known.length === times.length ? Math.min(...known) : null;
  const deletion = isFrozen ? 'Frozen' : 'Running';
  return (
    <dl class="stats small">
      <Stat
        label="Deletion and expiry"
        value={isFrozen === undefined ? NONE : deletion}
        tone={isFrozen ? 'warning' : undefined}
      >
        {isFrozen === undefined ? 'unknown' : isFrozen && 'no space is freed'}
      </Stat>
      <Stat label="Last backup" value={date(backupMs)}>
        {backupMs === undefined ? 'none is known' : "of the metadata, on the store's disks"}
      </Stat>
      {site && <SiteStat site={site} />}
      <Stat label="All blocks verified since" value={date(verifiedMs)}>
        {verifiedMs === null ? 'not known of every datanode' : 'by a scrub, or when written'}
      </Stat>
      <Stat label="Balancer" value={balancer ? capitalized(balancer.state) : NONE}>
        {balancer ? balancerNote(balancer) : 'unknown'}
      </Stat>
    </dl>
  );
}

function Outcome({ loss: { keepsData, keepsService } }: { loss: LossStatus }) {
  if (!keepsData) return <Badge tone="error">Would lose data</Badge>;
  if (!keepsService) return <Badge tone="warning">Would stop serving</Badge>;
  return <Badge tone="good">Survived</Badge>;
}

const Losses = ({ losses }: { losses: readonly LossStatus[] | undefined }) => (
  <Card title="What the placement survives">
    {losses === undefined ? (
      <p class="line">This is unknown until the OM replies and the SCM has reviewed all data.</p>
    ) : (
      <Table head={['Loss of', 'Result', 'Why']} stacks>
        {losses.map((loss) => (
          <tr key={loss.zone ?? ''}>
            <td class="strong">
              <Name text={loss.zone === null ? 'Any one node' : `The zone ${loss.zone}`} />
            </td>
            <td>
              <Outcome loss={loss} />
            </td>
            <td class="wide">{capitalized(loss.reasons.join('; '))}</td>
          </tr>
        ))}
      </Table>
    )}
  </Card>
);

function LastScrub({ scrub: { running, last } }: { scrub: ScrubStatus }) {
  if (running !== null) {
    return (
      <div class="disk">
        <Bar label="Verified" value={running.doneBytes} max={running.totalBytes} />
        <p class="detail">
          {bytes(running.doneBytes)} of {bytes(running.totalBytes)} verified
        </p>
      </div>
    );
  }
  if (last === null) return <span class="detail">None yet</span>;
  const { endedMs, corrupt, absent } = last;
  return (
    <span class="chips">
      {date(endedMs)}
      {corrupt > 0 && <Badge tone="error">{plural(corrupt, 'corrupt container')}</Badge>}
      {absent > 0 && <Badge tone="warning">{plural(absent, 'absent container')}</Badge>}
      {corrupt + absent === 0 && <Badge tone="good">Intact</Badge>}
    </span>
  );
}

const Scrubs = (props: { nodes: readonly DatanodeStatus[]; canChange: boolean }) => (
  <Card title="Scrubs">
    <Table head={['Datanode', '@Verified since', 'Last scrub on demand', '_Actions']}>
      {props.nodes.map((node) => (
        <tr key={node.id}>
          <td class="mono">
            <Name text={node.address} />
          </td>
          <td class="when">{date(node.scrub?.verifiedSinceMs)}</td>
          <td class="wide">
            {node.scrub ? <LastScrub scrub={node.scrub} /> : <span class="detail">Unknown</span>}
          </td>
          <td class="buttons">
            {props.canChange && node.scrub && (
              <Button
                label={node.scrub.running ? 'Stop scrub' : 'Scrub'}
                isQuiet
                onClick={() => (node.scrub?.running ? cancelScrub(node) : scrub(node))}
              />
            )}
          </td>
        </tr>
      ))}
    </Table>
  </Card>
);

const Tasks = ({ report: { tasks = [] } }: { report: StoreReport }) => (
  <Card title="Background work">
    {tasks.length === 0 ? (
      <p class="line">No node has reported any.</p>
    ) : (
      <Table head={['Node', 'Task', 'Progress', '@Last completed']}>
        {tasks.map(({ node, name, total, done, completedMs }) => (
          <tr key={`${node} ${name}`}>
            <td class="mono">
              <Name text={node} />
            </td>
            <td class="strong">{capitalized(name.replace('-', ' '))}</td>
            <td>{total === 0 ? 'Idle' : `${count(done)} of ${count(total)}`}</td>
            <td class="when">{date(completedMs)}</td>
          </tr>
        ))}
      </Table>
    )}
  </Card>
);

const Webhooks = ({ report: { webhooks = [], om } }: { report: StoreReport }) => (
  <Card title="Webhooks">
    {webhooks.length === 0 ? (
      <p class="line">{om ? 'There are none.' : 'They are unknown while the OM does not reply.'}</p>
    ) : (
      <Table head={['Webhook', '@Oldest event', '#Backlog', '#Limit', '#Dropped']}>
        {webhooks.map(({ name, oldestMs, backlog, maxBacklog, dropped }) => (
          <tr key={name}>
            <td class="strong">
              <span class="chips">
                <Name text={name} />
                {backlog >= maxBacklog && <Badge tone="error">Full</Badge>}
              </span>
            </td>
            <td class="when">{date(oldestMs)}</td>
            <td class="number">{count(backlog)}</td>
            <td class="number">{count(maxBacklog)}</td>
            <td class="number">{count(dropped)}</td>
          </tr>
        ))}
      </Table>
    )}
  </Card>
);
