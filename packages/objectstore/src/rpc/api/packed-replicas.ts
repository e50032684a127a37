/**
 * Closed, intact replicas as a list of numbers. A new leader of the SCM receives millions of them,
 * and this form takes a quarter of the bytes and of the time to decode.
 */
import { StoreError } from '../../model/errors.js';
import type { PackedReplicas, ReplicaReport } from './heartbeat-api.js';

const FIELDS = 8;
export const MAX_CONTAINER_ID = 2 ** 48;

/** Returns the reports that cannot be packed as they are. */
export function packReplicas(reports: readonly ReplicaReport[]): {
  readonly packed: PackedReplicas;
  readonly others: readonly ReplicaReport[];
} {
  const names = new Map<string, number>();
  const numberOf = (name: string | undefined): number => {
    if (name !== undefined && !names.has(name)) names.set(name, names.size + 1);
    return name === undefined ? 0 : (names.get(name) ?? 0);
  };
  const numbers: number[] = [];
  const others: ReplicaReport[] = [];
  for (const report of reports) {
    const hasMore = (report.logEnd ?? report.shard ?? report.stamp) !== undefined;
    if (report.state !== 'closed' || report.isCorrupt === true || hasMore) {
      others.push(report);
      continue;
    }
    const { containerId, usedBytes, blockCount, commitSequenceId, deletionSequence } = report;
    numbers.push(containerId, usedBytes, blockCount, Math.max(0, commitSequenceId));
    numbers.push(deletionSequence, (report.idSum ?? -1) + 1);
    numbers.push(numberOf(report.origin), numberOf(report.diskId));
  }
  return { packed: { names: [...names.keys()], numbers }, others };
}

/** Checks the numbers, which come from the network. */
export function unpackReplicas({ names, numbers }: PackedReplicas): ReplicaReport[] {
  const field = (at: number, min = 0, max = Number.MAX_SAFE_INTEGER): number => {
    const value = numbers[at] as number;
    if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
    const what = `expected a whole number from ${min} to ${max}`;
    throw new StoreError('InvalidArgument', `packed.numbers.${at}: ${what}`);
  };
  const allNames = [undefined, ...names];
  const reports: ReplicaReport[] = [];
  for (let at = 0; at < numbers.length; at += FIELDS) {
    const report: { -readonly [Field in keyof ReplicaReport]: ReplicaReport[Field] } = {
      containerId: field(at, 1, MAX_CONTAINER_ID),
      state: 'closed',
      usedBytes: field(at + 1),
      blockCount: field(at + 2),
      commitSequenceId: field(at + 3),
      deletionSequence: field(at + 4),
    };
    const idSum = field(at + 5) - 1;
    const origin = allNames[field(at + 6, 0, names.length)];
    const diskId = allNames[field(at + 7, 0, names.length)];
    if (origin !== undefined) report.origin = origin;
    if (idSum >= 0) report.idSum = idSum;
    if (diskId !== undefined) report.diskId = diskId;
    reports.push(report);
  }
  return reports;
}
