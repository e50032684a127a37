import { roleName } from '../protocol/peer.js';
import { tableText } from './status.js';
import { groupOf, headLine, type MemberView, type Survey, sameMember } from './survey.js';

/** One member in `kontiki top --json`. Rates cover the interval between two surveys. */
export interface MemberRates {
  readonly id: string;
  readonly role: string | null;
  /** The only rate that is available for Ratis servers. */
  readonly appliedPerSecond: number | null;
  readonly writesPerSecond: number | null;
  readonly readsPerSecond: number | null;
  readonly syncsPerSecond: number | null;
  readonly syncMs: number | null;
  /** Mean duration of a write, then mean time to reach each stage; null if there were no writes. */
  readonly writeMs: number | null;
  readonly flushedMs: number | null;
  readonly committedMs: number | null;
  readonly appliedMs: number | null;
  /** The server's I/O threads at the end of the interval; null if it does not report them. */
  readonly ioThreads: number | null;
  /** The connections on which the server sends entries, for all its groups and followers. */
  readonly appendConnections: number | null;
}

/** `kontiki top --json`, version 1 of its schema. */
export interface GroupRates {
  readonly schema: 'kontiki.top/1';
  readonly group: string | null;
  readonly seconds: number;
  readonly members: readonly MemberRates[];
}

function ratesOfMember(before: MemberView | undefined, now: MemberView, seconds: number) {
  const values = now.info?.diagnostics?.values;
  const earlier = before?.info?.diagnostics?.values;
  const increase = (name: string) => (values?.[name] ?? 0) - (earlier?.[name] ?? 0);
  const isKnown = values !== undefined && earlier !== undefined;
  const rate = (name: string) =>
    isKnown ? Math.max(0, increase(`${name}.count`)) / seconds : null;
  const mean = (name: string) => {
    const count = isKnown ? increase(`${name}.count`) : 0;
    return count > 0 ? increase(`${name}.ms`) / count : null;
  };
  const applied = now.info?.logInfo.applied?.index;
  const appliedBefore = before?.info?.logInfo.applied?.index;
  return {
    id: now.peer.id,
    role: now.info === undefined ? null : roleName(now.info.role.role),
    appliedPerSecond:
      applied === undefined || appliedBefore === undefined
        ? null
        : Math.max(0, applied - appliedBefore) / seconds,
    writesPerSecond: rate('write'),
    readsPerSecond: rate('read'),
    syncsPerSecond: rate('sync'),
    syncMs: mean('sync'),
    writeMs: mean('write'),
    flushedMs: mean('flushed'),
    committedMs: mean('committed'),
    appliedMs: mean('applied'),
    ioThreads: values?.['ioThreads'] ?? null,
    appendConnections: values?.['appendConnections'] ?? null,
  };
}

export function ratesBetween(before: Survey, now: Survey): GroupRates {
  const seconds = (now.atMs - before.atMs) / 1000;
  return {
    schema: 'kontiki.top/1',
    group: groupOf(now),
    seconds,
    members: now.members.map((member) =>
      ratesOfMember(sameMember(before, member), member, seconds),
    ),
  };
}

const HEAD = [
  ...['PEER', 'ROLE', 'APPLIED/S', 'WRITES/S', 'READS/S', 'SYNCS/S', 'SYNC', 'WRITE'],
  ...['ON DISK', 'MAJORITY', 'APPLIED', 'THREADS', 'CONNECTIONS'],
];

export function ratesText(rates: GroupRates): string {
  const perSecond = (value: number | null) => (value === null ? '-' : value.toFixed(0));
  const time = (value: number | null) => (value === null ? '-' : `${value.toFixed(1)}ms`);
  const rows = rates.members.map((one) => [
    one.id,
    one.role ?? 'no reply',
    perSecond(one.appliedPerSecond),
    perSecond(one.writesPerSecond),
    perSecond(one.readsPerSecond),
    perSecond(one.syncsPerSecond),
    ...[one.syncMs, one.writeMs, one.flushedMs, one.committedMs, one.appliedMs].map(time),
    ...[one.ioThreads, one.appendConnections].map((count) => `${count ?? '-'}`),
  ]);
  const leader = rates.members.find(({ role }) => role === 'LEADER')?.id ?? null;
  return `${headLine(rates.group, leader)}${tableText([HEAD, ...rows])}`;
}
