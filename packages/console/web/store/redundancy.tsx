import type { RedundancyChoice, RedundancyStatus, StorageStatus } from '../../src/api/store.js';
import { Stat } from '../components/basics.js';
import { bytes, count, NONE, plural } from '../format.js';

/** Undefined in a store that has nothing but replicas. */
export function codingOf({ redundancy }: StorageStatus): RedundancyStatus | undefined {
  const { policy = 'replicas', codedContainers = 0, unconverted = 0 } = redundancy ?? {};
  return policy === 'replicas' && codedContainers + unconverted === 0 ? undefined : redundancy;
}

function policyText({ redundancy, replicas }: StorageStatus): string {
  const { policy = 'replicas' } = redundancy ?? {};
  return policy === 'replicas' ? plural(replicas, 'replica') : policy;
}

/** Such as "1 server, or 2 drives". Undefined if nothing may be lost. */
export function lossText({ nodes, disks }: RedundancyChoice['survives']): string | undefined {
  const ofDrives = disks > nodes ? plural(disks, 'drive') : undefined;
  return nodes > 0 ? [plural(nodes, 'server'), ofDrives ?? []].flat().join(', or ') : ofDrives;
}

export function Survives({ survives }: { survives?: RedundancyStatus['survives'] | undefined }) {
  const label = 'May fail without a loss of data';
  if (survives === undefined)
    return (
      <Stat label={label} value={NONE}>
        unknown
      </Stat>
    );
  const { nodes, disks } = survives;
  if (disks === 0 && nodes === 0)
    return (
      <Stat label={label} value="No drive" tone="warning">
        right now, one failure can lose data
      </Stat>
    );
  const more = nodes > 0 && disks > nodes ? `or ${plural(disks, 'drive')}, ` : '';
  return (
    <Stat label={label} value={nodes > 0 ? plural(nodes, 'server') : plural(disks, 'drive')}>
      {more}right now
    </Stat>
  );
}

export function Redundancy({ storage }: { storage: StorageStatus }) {
  const coding = codingOf(storage);
  if (coding === undefined) return null;
  const { policy, domain, codedContainers, unconverted, converting, savedBytes } = coding;
  const coded = `${plural(codedContainers, 'container')} coded`;
  return (
    <dl class="stats small">
      <Stat label="Redundancy" value={policyText(storage)}>
        spread over {policy === 'replicas' ? 'node' : domain}s
      </Stat>
      <Stat
        label="Conversion"
        value={unconverted === 0 ? 'Up to date' : `${count(unconverted)} left`}
      >
        {unconverted === 0 ? coded : `${count(converting)} in progress, ${coded}`}
      </Stat>
      <Stat
        label={savedBytes < 0 ? 'Extra space' : 'Space saved'}
        value={bytes(Math.abs(savedBytes))}
      >
        {bytes(coding.codedBytes)} in {bytes(coding.storedBytes)}, against{' '}
        {plural(storage.replicas, 'replica')}
      </Stat>
      <Survives {...coding} />
    </dl>
  );
}
