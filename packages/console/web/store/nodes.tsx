import type { DatanodeStatus, DiskStatus, NodeAction, StoreReport } from '../../src/api/store.js';
import { request, useResource } from '../api.js';
import { Badge, Bar, Button, Card, Findings, Header, Loaded, Name } from '../components/basics.js';
import { dialog } from '../components/dialog.js';
import { bytes, capitalized, date, duration, plural, visible } from '../format.js';
import type { PageProps } from '../router.js';
import { NodeState } from './labels.js';
import { emptyDisk, keepDisk, pause, resume } from './operate.js';

const EFFECTS: Record<NodeAction, readonly [question: string, result: string]> = {
  decommission: [
    'Its data is copied to the other nodes, and it gets no new data.',
    'is being decommissioned',
  ],
  recommission: ['It goes back into service, and gets new data.', 'is back in service'],
  remove: ['It leaves the cluster for good, unless a key needs its data.', 'was removed'],
};

const REMOVAL_WHEN_EMPTY = 'It leaves the cluster for good. The other nodes have all of its data.';

function change({ id, address, service }: DatanodeStatus, action: NodeAction): void {
  const [usual, result] = EFFECTS[action];
  const effect = action === 'remove' && service === 'decommissioned' ? REMOVAL_WHEN_EMPTY : usual;
  const run = async () => {
    await request('POST', 'store/actions', { body: { node: id, action, confirm: true } });
    return `${address} ${result}`;
  };
  const label = capitalized(action);
  dialog.set({
    title: `${label} ${address}?`,
    body: <p>{effect}</p>,
    action: { label, isDangerous: action === 'remove', run },
  });
}

export function NodesPage({ permissions }: PageProps) {
  const resource = useResource<StoreReport>('store/status', {}, true);
  return (
    <>
      <Header title="Nodes" />
      <Loaded resource={resource}>
        {(report) => (
          <>
            <Findings findings={report.findings} />
            <div class="columns three">
              {report.storage?.nodes.map((node) => (
                <Datanode key={node.id} node={node} canChange={permissions.changeCluster} />
              ))}
            </div>
          </>
        )}
      </Loaded>
    </>
  );
}

function Datanode({ node, canChange }: { node: DatanodeStatus; canChange: boolean }) {
  const { address, health, service, heartbeatAgoMs, disks, zone, maintenanceUntilMs } = node;
  const actions: NodeAction[] = [service === 'inService' ? 'decommission' : 'recommission'];
  if (service === 'decommissioned' || health === 'stale' || health === 'dead')
    actions.push('remove');
  const heartbeat =
    heartbeatAgoMs === null
      ? 'no recent heartbeat'
      : `last heartbeat ${duration(heartbeatAgoMs)} ago`;
  return (
    <Card title={visible(address)} aside={<NodeState node={node} />}>
      <div class="body">
        <p class="detail">
          {health === 'healthy' ? plural(disks.length, 'disk') : capitalized(heartbeat)}
          {zone !== undefined && <Name text={`, in the zone ${zone}`} />}
        </p>
        {maintenanceUntilMs !== undefined && <p>In maintenance until {date(maintenanceUntilMs)}</p>}
        {health === 'healthy' &&
          disks.map((disk) => (
            <Disk key={disk.path} node={node} disk={disk} canChange={canChange} />
          ))}
        {canChange && (
          <div class="actions">
            {service === 'inService' && (
              <Button
                label={maintenanceUntilMs === undefined ? 'Maintenance' : 'Set a new end'}
                onClick={() => pause(node)}
              />
            )}
            {maintenanceUntilMs !== undefined && (
              <Button label="End maintenance" onClick={() => resume(node)} />
            )}
            {actions.map((action) => (
              <button key={action} type="button" onClick={() => change(node, action)}>
                {capitalized(action)}
              </button>
            ))}
          </div>
        )}
      </div>
    </Card>
  );
}

function Disk(props: { node: DatanodeStatus; disk: DiskStatus; canChange: boolean }) {
  const { node, disk, canChange } = props;
  const { path, usedBytes, freeBytes, capacityBytes, failure, isEmptying, containersLeft } = disk;
  const hasOther = node.disks.some(
    (one) => one !== disk && !one.failure && !one.isEmptying && one.state !== 'read-only',
  );
  const left = containersLeft === undefined ? '' : `, ${plural(containersLeft, 'container')} left`;
  const done = disk.keepsData ? 'Emptying, unaccounted data left' : 'Emptied';
  return (
    <div class="disk">
      <p class="mono">
        <Name text={path} />
      </p>
      {failure === null ? (
        <>
          <Bar label="Space used" value={usedBytes} max={usedBytes + freeBytes} />
          <div class="chips spread">
            <p class="detail">
              {bytes(usedBytes)} used, {bytes(freeBytes)} free of {bytes(capacityBytes)}
            </p>
            {disk.state === 'slow' && <Badge tone="warning">Slow</Badge>}
            {disk.state === 'read-only' && <Badge tone="error">Read-only</Badge>}
            {isEmptying && (
              <Badge tone="warning">{containersLeft === 0 ? done : `Emptying${left}`}</Badge>
            )}
            {canChange && isEmptying && (
              <Button label="Use again" isQuiet onClick={() => keepDisk(node, disk)} />
            )}
            {canChange && !isEmptying && hasOther && (
              <Button label="Empty disk" isQuiet onClick={() => emptyDisk(node, disk)} />
            )}
          </div>
        </>
      ) : (
        <p class="problem">
          {disk.state === 'hung' ? 'Hung' : disk.state === 'absent' ? 'Absent' : 'Failed'}:{' '}
          <Name text={failure} />
        </p>
      )}
    </div>
  );
}
