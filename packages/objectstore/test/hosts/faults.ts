/** The ways in which one node fails. */
import { setTimeout as sleep } from 'node:timers/promises';
import { PORT_OFFSETS } from '#src/model/address.js';
import { type BedNode, type BedStore, PORTS } from './store.js';

export interface FaultContext {
  readonly store: BedStore;
  readonly victim: BedNode;
  /** The other end, for a fault of one link. */
  readonly peer: BedNode;
}

export interface Fault {
  /** The victim's gateway keeps serving too. */
  readonly isMild?: true;
  /** The benchmark leaves it out by default, because it only varies another fault. */
  readonly isVariant?: true;
  /** The victim must stop being ready. */
  readonly isCutOff?: true;
  /** What `status` must say of the victim: the code of a finding, or the fault of a link. */
  readonly finding?: string;
  /** The label `fault` with which another node's metrics must report its link to the victim. */
  readonly metric?: string;
  inject(context: FaultContext): Promise<void>;
}

const NAME_LAG_MS = 15_000;

/** Starts a node that has ended at a new address, which the name server learns late. */
export async function moveToNewAddress({ bed }: BedStore, node: BedNode): Promise<void> {
  await bed.unplug(node.host);
  await sleep(1000);
  await bed.plug(node.host, bed.newAddress());
  bed.names.publish(node.name, node.host.ip, NAME_LAG_MS);
  node.start();
}

/** Drops the connections to these ports of the victim. */
const closing =
  (closedPorts: readonly [number, number]): Fault['inject'] =>
  async ({ store: { bed }, victim }) => {
    for (const host of bed.hosts) await bed.setDirection(host, victim.host, { closedPorts });
  };

function closedPort(offset: number): Fault {
  const port = PORTS[0] + offset;
  const signs = { finding: 'PortsUnreachable', metric: 'closed-ports' } as const;
  return { isVariant: true, ...signs, inject: closing([port, port]) };
}

export const FAULTS = {
  kill: { inject: ({ victim }) => victim.stop('SIGKILL') },
  silence: { inject: ({ store, victim }) => store.bed.setLinks(victim.host, { loss: 1 }) },
  firewall: { isCutOff: true, finding: 'one-way', inject: closing(PORTS) },
  'outgoing-firewall': {
    isVariant: true,
    isCutOff: true,
    finding: 'one-way',
    async inject({ store: { bed }, victim }) {
      for (const host of bed.hosts)
        await bed.setDirection(victim.host, host, { closedPorts: PORTS });
    },
  },
  'flapping-firewall': {
    isVariant: true,
    async inject(context) {
      for (const openMs of [1000, 3000, 6000]) {
        await closing(PORTS)(context);
        await sleep(4000);
        await context.store.bed.heal();
        await sleep(openMs);
      }
    },
  },
  'closed-stream-port': closedPort(PORT_OFFSETS.dataStream),
  'closed-read-port': closedPort(PORT_OFFSETS.datanodeRead),
  'cut-link': {
    isMild: true,
    finding: 'PortsUnreachable',
    metric: 'cut',
    inject: ({ store, victim, peer }) => store.bed.setLinks(victim.host, { loss: 1 }, [peer.host]),
  },
  'small-mtu': {
    isCutOff: true,
    finding: 'large-packets',
    inject: ({ store, victim }) => store.bed.setLinks(victim.host, { mtu: 1450 }),
  },
  'slow-link': { finding: 'slow', inject: ({ store, victim }) => store.bed.limit(victim.host, 10) },
  'lossy-link': { inject: ({ store, victim }) => store.bed.setLinks(victim.host, { loss: 0.05 }) },
  'far-node': {
    isMild: true,
    inject: ({ store, victim }) => store.bed.setLinks(victim.host, { roundTripMs: 100 }),
  },
  'forgotten-connections': {
    isMild: true,
    inject: ({ store, victim }) => store.bed.forgetConnections(victim.host),
  },
  'no-name-server': {
    inject({ store, victim }) {
      store.bed.names.isSilent = true;
      return victim.stop('SIGKILL');
    },
  },
  'new-address': {
    async inject({ store, victim }) {
      await victim.stop('SIGTERM');
      await moveToNewAddress(store, victim);
    },
  },
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;
export const FAULT_NAMES = Object.keys(FAULTS) as FaultName[];
export const MAIN_FAULT_NAMES = FAULT_NAMES.filter((name) => !(FAULTS[name] as Fault).isVariant);

/** Ends every fault, and resolves when `status` finds nothing. */
export async function recover(store: BedStore): Promise<void> {
  await store.bed.heal();
  for (const node of store.nodes) if (!node.isRunning) node.start();
  await store.untilWell();
}
