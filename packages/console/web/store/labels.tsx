import type {
  ContainerStatus,
  DatanodeStatus,
  DiskStatus,
  GroupPlacement,
  NodeHealth,
} from '../../src/api/store.js';
import { Badge, Name, type Tone } from '../components/basics.js';

const NODE: Record<NodeHealth, readonly [Tone, string]> = {
  healthy: ['good', 'Healthy'],
  silent: ['warning', 'No heartbeat'],
  stale: ['error', 'Stale'],
  dead: ['error', 'Dead'],
};

const CONTAINER: Record<ContainerStatus['health'], readonly [Tone, string]> = {
  healthy: ['good', 'Healthy'],
  underReplicated: ['warning', 'Under-replicated'],
  overReplicated: ['neutral', 'Over-replicated'],
  missing: ['error', 'Missing'],
};

const REPLICA = {
  ok: 'neutral',
  leaving: 'warning',
  unreachable: 'error',
  corrupt: 'error',
} as const;

export const NodeState = ({
  node: { health, service, maintenanceUntilMs },
}: {
  node: DatanodeStatus;
}) => (
  <span class="chips">
    {(health !== 'healthy' || service === 'inService') && (
      <Badge tone={NODE[health][0]}>{NODE[health][1]}</Badge>
    )}
    {maintenanceUntilMs !== undefined && <Badge tone="accent">Maintenance</Badge>}
    {service === 'decommissioning' && <Badge tone="warning">Decommissioning</Badge>}
    {service === 'decommissioned' && <Badge>Decommissioned</Badge>}
  </span>
);

const CODED: Partial<Record<ContainerStatus['health'], string>> = {
  underReplicated: 'Degraded',
  overReplicated: 'Has spare copies',
};

export const ContainerHealth = ({
  container: { health, code },
}: {
  container: ContainerStatus;
}) => (
  <span class="chips">
    <Badge tone={CONTAINER[health][0]}>{(code && CODED[health]) ?? CONTAINER[health][1]}</Badge>
    {code && <Badge>{code}</Badge>}
  </span>
);

export const Replicas = ({ container: { replicas } }: { container: ContainerStatus }) => (
  <span class="chips">
    {replicas.length === 0 && 'None is known'}
    {replicas.map(({ address, disk, shard, state }) => (
      <Badge key={`${address} ${disk} ${shard}`} tone={REPLICA[state]}>
        <Name
          text={[address, disk, shard && `shard ${shard}`, state !== 'ok' && state]
            .filter(Boolean)
            .join(', ')}
        />
      </Badge>
    ))}
  </span>
);

export function Members({
  group,
  nodes,
}: {
  group: GroupPlacement;
  nodes: readonly DatanodeStatus[];
}) {
  const isDown = (address: string) => {
    const there = nodes.filter((node) => node.address === address);
    return there.length > 0 && there.every(({ health }) => health !== 'healthy');
  };
  const badgeOf = (address: string): readonly [Tone, string] => {
    if (isDown(address)) return ['error', `${address}, down`];
    return address === group.leader ? ['accent', `${address}, leader`] : ['neutral', address];
  };
  return (
    <span class="chips">
      {group.members
        .toSorted()
        .map(badgeOf)
        .map(([tone, text]) => (
          <Badge key={text} tone={tone}>
            <Name text={text} />
          </Badge>
        ))}
    </span>
  );
}

/** What the store uses of these disks, and what it may still use. */
export function spaceOf(disks: readonly DiskStatus[]): { used: number; free: number } {
  const working = disks.filter(({ failure }) => failure === null);
  return {
    used: working.reduce((sum, disk) => sum + disk.usedBytes, 0),
    free: working.reduce((sum, disk) => sum + disk.freeBytes, 0),
  };
}
