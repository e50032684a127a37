import type { StorageStatus, StoreReport, ThroughputSample } from '../../src/api/store.js';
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
} from '../components/basics.js';
import { Chart } from '../components/chart.js';
import { bytes, bytesPerSecond, count, NONE, plural } from '../format.js';
import { link } from '../router.js';
import { ContainerHealth, NodeState, Replicas, spaceOf } from './labels.js';
import { codingOf, policyText, Redundancy } from './redundancy.js';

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
            {report.storage && <Redundancy storage={report.storage} />}
            <Chart
              title="Throughput of all datanodes"
              samples={report.throughput}
              series={THROUGHPUT}
              format={bytesPerSecond}
              minimum={2 ** 20}
              isBytes
              whenEmpty={report.storage ? 'Measuring…' : 'Unknown'}
            />
            {report.storage && <Capacity storage={report.storage} />}
            {report.storage && <Replication storage={report.storage} />}
          </>
        )}
      </Loaded>
    </>
  );
}

function Totals({ report: { namespace, storage } }: { report: StoreReport }) {
  const nodes = storage?.nodes ?? [];
  const healthy = nodes.filter(({ health }) => health === 'healthy');
  const { free } = spaceOf(healthy.flatMap(({ disks }) => disks));
  return (
    <dl class="stats">
      <Stat label="Stored" value={bytes(namespace?.usedBytes)}>
        {storage ? `with ${policyText(storage)}` : 'unknown'}
      </Stat>
      <Stat label="Objects" value={count(namespace?.objects)}>
        {namespace ? `in ${plural(namespace.buckets, 'bucket')}` : 'unknown'}
      </Stat>
      <Stat label="Free space" value={storage ? bytes(free) : NONE}>
        {storage ? 'on all disks, before redundancy' : 'unknown'}
      </Stat>
      <Stat
        label="Datanodes"
        value={storage ? `${healthy.length} of ${nodes.length}` : NONE}
        tone={healthy.length < nodes.length ? 'error' : undefined}
      >
        {storage ? 'healthy' : 'unknown'}
      </Stat>
    </dl>
  );
}

const Capacity = ({ storage }: { storage: StorageStatus }) => (
  <Card title="Capacity" aside={<a href={link('nodes')}>Disks and pipelines</a>}>
    <Table head={['Datanode', 'State', '_Use', '#Used', '#Free']}>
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
