/** The page for experts: containers, pipelines, the OM and the SCM. */
import type { StorageStatus, StoreReport } from '../../src/api/store.js';
import { useResource } from '../api.js';
import {
  Badge,
  Bar,
  Card,
  Empty,
  Findings,
  Header,
  Loaded,
  Name,
  Table,
} from '../components/basics.js';
import { bytes, capitalized, count, NONE, plural } from '../format.js';
import { ContainerHealth, Members, NodeState, Replicas, spaceOf } from './labels.js';
import { MemberTable } from './members.js';
import { codingOf, Redundancy } from './redundancy.js';

export function InternalsPage() {
  const resource = useResource<StoreReport>('store/status', {}, true);
  return (
    <>
      <Header title="Internals" />
      <Loaded resource={resource}>
        {(report) => (
          <>
            <Findings findings={report.findings} />
            {report.storage && <Redundancy storage={report.storage} />}
            {report.storage && <Replication storage={report.storage} />}
            {report.storage && <Capacity storage={report.storage} />}
            {report.members?.length ? <MemberTable members={report.members} /> : null}
            <Services report={report} />
            <Pipelines report={report} />
          </>
        )}
      </Loaded>
    </>
  );
}

const Capacity = ({ storage }: { storage: StorageStatus }) => (
  <Card title="Capacity">
    <Table head={['Datanode', 'State', '_Use', '#Containers', '#Used', '#Free']}>
      {storage.nodes.map((node) => {
        const { used, free } = spaceOf(node.disks);
        const isKnown = node.health === 'healthy';
        return (
          <tr key={node.id}>
            <td class="mono">
              <Name text={node.address} />
            </td>
            <td>
              <NodeState node={node} />
            </td>
            <td class="wide">
              {isKnown && <Bar label="Space used" value={used} max={used + free} />}
            </td>
            <td class="number">{isKnown ? count(node.containers) : NONE}</td>
            <td class="number">{isKnown ? bytes(used) : NONE}</td>
            <td class="number">{isKnown ? bytes(free) : NONE}</td>
          </tr>
        );
      })}
    </Table>
  </Card>
);

function Repairs({ storage }: { storage: StorageStatus }) {
  const { repairs, containers } = storage;
  const work = codingOf(storage)
    ? `Making ${plural(repairs.length, 'repair')}`
    : `Copying ${plural(repairs.length, 'replica')}`;
  const waiting = containers.underReplicated - new Set(repairs.map((one) => one.container)).size;
  const copied = repairs.reduce((sum, { copiedBytes }) => sum + copiedBytes, 0);
  const total = repairs.reduce((sum, { totalBytes }) => sum + totalBytes, 0);
  return (
    <div class="line disk">
      <p>
        {work}: {bytes(copied)} of {bytes(total)}
        {waiting > 0 && `, with ${plural(waiting, 'more container')} to follow`}
      </p>
      <Bar label="Copied in all" value={copied} max={total} />
    </div>
  );
}

function Replication({ storage }: { storage: StorageStatus }) {
  const { containers, unhealthy, repairs, nodes } = storage;
  const isCoded = codingOf(storage) !== undefined;
  const { total, underReplicated, missing } = containers;
  const short = isCoded ? 'degraded' : 'under-replicated';
  const lacking = `${count(underReplicated)} ${short}, ${count(missing)} missing`;
  const summary = `${plural(total, 'container')}, ${lacking}`;
  const isAllUp = nodes.every(({ health }) => health === 'healthy');
  return (
    <Card title={isCoded ? 'Containers' : 'Replication'} aside={summary}>
      {unhealthy.length === 0 && (
        <p class={isAllUp ? 'line good' : 'line'}>
          {isAllUp
            ? `Every container has its ${isCoded ? 'shards or ' : ''}replicas.`
            : 'A datanode is down. Repair starts once it is declared dead.'}
        </p>
      )}
      {repairs.length > 0 && <Repairs storage={storage} />}
      {unhealthy.length > 0 && (
        <Table head={['Container', 'State', isCoded ? 'Datanodes' : 'Replicas', 'Repair', '#Size']}>
          {unhealthy.map((container) => {
            const own = repairs.filter((repair) => repair.container === container.id);
            return (
              <tr key={container.id}>
                <td class="strong">{container.id}</td>
                <td>
                  <ContainerHealth container={container} />
                </td>
                <td>
                  <Replicas container={container} />
                </td>
                <td>
                  {own.length === 0 && <span class="detail">Waiting</span>}
                  {own.map(({ address, copiedBytes, totalBytes }) => (
                    <div key={address}>
                      <Bar label="Copied" value={copiedBytes} max={totalBytes} />
                      <p class="detail">
                        {bytes(copiedBytes)} copied to <Name text={address} />
                      </p>
                    </div>
                  ))}
                </td>
                <td class="number">{bytes(container.usedBytes)}</td>
              </tr>
            );
          })}
        </Table>
      )}
    </Card>
  );
}

function Services({ report: { om, scm, storage } }: { report: StoreReport }) {
  const services = [
    ['Object manager (OM)', om],
    ['Storage container manager (SCM)', scm],
  ] as const;
  return (
    <Card title="Metadata services">
      <Table head={['Service', 'Members']}>
        {services.map(([name, group]) => (
          <tr key={name}>
            <td class="strong">{name}</td>
            <td>
              {group ? (
                <Members group={group} nodes={storage?.nodes ?? []} />
              ) : (
                <Badge tone="error">No reply</Badge>
              )}
            </td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}

const Pipelines = ({ report: { storage } }: { report: StoreReport }) => (
  <Card title="Pipelines">
    {storage?.pipelines.length ? (
      <Table head={['Pipeline', 'State', 'Members', '#Open containers']}>
        {storage.pipelines.map((pipeline) => (
          <tr key={pipeline.id}>
            <td class="mono" title={pipeline.id}>
              {pipeline.id.slice(0, 8)}
            </td>
            <td>
              <Badge tone={pipeline.state === 'open' ? 'good' : 'neutral'}>
                {capitalized(pipeline.state)}
              </Badge>
            </td>
            <td>
              <Members group={pipeline} nodes={storage.nodes} />
            </td>
            <td class="number">{count(pipeline.openContainers)}</td>
          </tr>
        ))}
      </Table>
    ) : (
      <Empty
        icon="groups"
        title={storage ? 'No pipelines' : 'Unknown while the SCM does not reply'}
      />
    )}
  </Card>
);
