/** What redundancy costs and gives on the drives of a cluster. Pure. */
import type { RedundancyChoice } from 'kontiki-console';
import { toleranceOf } from '../client/admin/redundancy.js';
import {
  type Code,
  codeOf,
  domainsToChoose,
  type Redundancy,
  widthOf,
} from '../model/redundancy.js';
import { takesNewData } from '../rpc/api/drives.js';
import type { StorageStatus } from '../rpc/api/scm-api.js';

type Storage = Pick<StorageStatus, 'nodes' | 'replicas' | 'redundancy'>;

const USUAL: readonly Redundancy[] = [
  'replicas',
  'mirror-2',
  'mirror-3',
  'rs-2-1',
  'rs-2-2',
  'rs-3-2',
  'rs-4-2',
  'rs-6-3',
];

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
const policyIn = ({ redundancy }: Storage): Redundancy => redundancy?.policy ?? 'replicas';

/** The free bytes of each place that the pieces are spread over: a node, or a lone node's disk. */
function freeByDomain({ nodes }: Storage, policy: Redundancy): number[] {
  const free = nodes
    .filter(({ service, health }) => service === 'inService' && health !== 'dead')
    .map(({ disks }) => disks.filter(takesNewData).map(({ freeBytes }) => freeBytes));
  return free.length === 1 && policy !== 'replicas' ? free.flat() : free.map(sum);
}

const codeIn = ({ replicas }: Storage, policy: Redundancy): Code =>
  codeOf(policy) ?? { k: 1, m: replicas - 1 };

/** No place takes more than an even share of the pieces, so a large one may not fill up. */
export function usableBytesIn(free: readonly number[], code: Code): number {
  const width = widthOf(code);
  const perPlace = Math.ceil(width / free.length);
  // Whichever places are left out, the others must hold the pieces that those cannot take.
  const bounds = free
    .toSorted((a, b) => b - a)
    .flatMap((_, largest, all) => {
      const pieces = width - largest * perPlace;
      return pieces > 0 ? sum(all.slice(largest)) / pieces : [];
    });
  return free.length === 0 ? 0 : Math.floor(code.k * Math.min(...bounds));
}

export function usableBytesOf(storage: Storage): number {
  const policy = policyIn(storage);
  return usableBytesIn(freeByDomain(storage, policy), codeIn(storage, policy));
}

/** The cluster's own policy comes first. */
export function redundanciesOf(storage: Storage): RedundancyChoice[] {
  const own = policyIn(storage);
  const fits = (policy: Redundancy): boolean =>
    policy === 'replicas' ||
    domainsToChoose(codeIn(storage, policy)) <= freeByDomain(storage, policy).length;
  return [...new Set([own, ...USUAL.filter(fits)])].map((policy) => {
    const code = codeIn(storage, policy);
    const survives = toleranceOf(policy, storage);
    return { policy, isDefault: policy === own, spaceFactor: widthOf(code) / code.k, survives };
  });
}
