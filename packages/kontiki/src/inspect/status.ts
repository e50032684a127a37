import { printable } from '../common/printable.js';
import { STOPPED_SERVING } from '../protocol/misrouting.js';
import { roleName } from '../protocol/peer.js';
import { codeOf, stallFinding, stateFindings } from './reported.js';
import { splitFindings } from './splits.js';
import {
  configurationOf,
  groupOf,
  headLine,
  leaderOf,
  type MemberView,
  type Survey,
} from './survey.js';

/** One member in `kontiki status --json`. */
export interface MemberStatus {
  readonly id: string;
  readonly address: string;
  /** LEADER, CANDIDATE, FOLLOWER or LISTENER; null if the member did not reply. */
  readonly role: string | null;
  readonly term: number | null;
  readonly commitIndex: number | null;
  readonly appliedIndex: number | null;
  /** Entries that the leader has committed, and that this member has not applied. */
  readonly lag: number | null;
  readonly lastIndex: number | null;
  readonly snapshotIndex: number | null;
  /** Ratis servers report neither `logBytes` nor `uptimeMs`. */
  readonly logBytes: number | null;
  readonly uptimeMs: number | null;
  /** What its state machine runs, or ran before it went down, if that reports it. */
  readonly runs?: string;
  /**
   * Why it did not reply, has stopped serving or makes no progress, or that it has another history,
   * has another state or is no member.
   */
  readonly error: string | null;
}

/** `kontiki status --json`, version 1 of its schema. */
export interface GroupStatus {
  readonly schema: 'kontiki.status/1';
  /** The group id; null if none was given and no member replied. */
  readonly group: string | null;
  readonly leader: string | null;
  readonly members: readonly MemberStatus[];
}

const OUTSIDE = 'it is no member of the group: stop it if it was removed, or add it';

function statusOfMember(
  member: MemberView,
  leaderCommit: number | undefined,
  note: string | undefined,
): MemberStatus {
  const { peer, info, reason } = member;
  const { applied, committed, lastEntry, lastSnapshot } = info?.logInfo ?? {};
  const values = info?.diagnostics?.values;
  const term = info?.role.leaderInfo?.term ?? values?.['term'] ?? lastEntry?.term;
  const failure = info?.diagnostics?.notes['failure'];
  const stopped = failure === undefined ? undefined : `${STOPPED_SERVING}: ${failure}`;
  const lag =
    leaderCommit === undefined || info === undefined
      ? null
      : Math.max(0, leaderCommit - (applied?.index ?? -1));
  return {
    id: peer.id,
    address: peer.address,
    role: info === undefined ? null : roleName(info.role.role),
    term: term ?? null,
    commitIndex: committed?.index ?? null,
    appliedIndex: applied?.index ?? null,
    lag,
    lastIndex: lastEntry?.index ?? null,
    snapshotIndex: lastSnapshot?.index ?? null,
    logBytes: values?.['logBytes'] ?? null,
    uptimeMs: values === undefined ? null : Math.round(values['uptimeMs'] ?? 0),
    error: reason ?? stopped ?? note ?? null,
  };
}

/** Whether the member's server runs, but has closed the group after a failure. */
export function hasStopped({ error }: MemberStatus): boolean {
  return error?.includes(`${STOPPED_SERVING}: `) === true;
}

export function statusOf(survey: Survey): GroupStatus {
  const leader = leaderOf(survey);
  const commit = leader?.info?.logInfo.committed?.index;
  const stalls = survey.members.flatMap((member) => stallFinding(member) ?? []);
  const findings = [...splitFindings(survey), ...stateFindings(survey), ...stalls];
  const members = configurationOf(survey).flatMap((set) => [...set.voters, ...set.listeners]);
  const noteOn = ({ peer }: MemberView): string | undefined => {
    const isOutside = leader !== undefined && !members.some(({ id }) => id === peer.id);
    return (
      findings.find(({ member }) => member === peer.id)?.what ?? (isOutside ? OUTSIDE : undefined)
    );
  };
  return {
    schema: 'kontiki.status/1',
    group: groupOf(survey),
    leader: leader?.peer.id ?? null,
    members: survey.members.map((member) => {
      const runs = codeOf(survey, member);
      return { ...statusOfMember(member, commit, noteOn(member)), ...(runs && { runs }) };
    }),
  };
}

/** Formats a table. Each column is as wide as its widest cell; numbers are right-aligned. */
export function tableText(cells: readonly (readonly string[])[]): string {
  const rows = cells.map((row) => row.map(printable));
  const widths = (rows[0] ?? []).map((_cell, i) =>
    Math.max(...rows.map((row) => (row[i] ?? '').length)),
  );
  const isNumeric = widths.map((_width, i) =>
    rows.slice(1).every((row) => /^([-\d.,]+( ?[kMGT]?B|ms| s|d|h|m)?|-|)$/.test(row[i] ?? '')),
  );
  const lines = rows.map((row) =>
    row
      .map((cell, i) =>
        isNumeric[i] === true ? cell.padStart(widths[i] ?? 0) : cell.padEnd(widths[i] ?? 0),
      )
      .join('  ')
      .trimEnd(),
  );
  return `${lines.join('\n')}\n`;
}

export function bytesText(bytes: number | null): string {
  if (bytes === null) return '-';
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  let value = bytes;
  let at = 0;
  while (value >= 1024 && at < units.length - 1) {
    value /= 1024;
    at++;
  }
  return `${at === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${units[at]}`;
}

export function timeText(ms: number | null): string {
  if (ms === null) return '-';
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)}m`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)}h` : `${Math.floor(seconds / 86_400)}d`;
}

const HEAD = ['PEER', 'ROLE', 'TERM', 'COMMIT', 'APPLIED', 'LAG', 'LOG', 'SNAPSHOT', 'UP', 'NOTE'];

function rowOf(member: MemberStatus): string[] {
  const number = (value: number | null) => (value === null ? '-' : String(value));
  return [
    member.id,
    hasStopped(member) ? 'STOPPED' : (member.role ?? 'no reply'),
    number(member.term),
    number(member.commitIndex),
    number(member.appliedIndex),
    number(member.lag),
    bytesText(member.logBytes),
    number(member.snapshotIndex),
    timeText(member.uptimeMs),
    member.error ?? '',
  ];
}

/** The table of `kontiki status`. */
export function statusText(status: GroupStatus): string {
  const rows = [HEAD, ...status.members.map(rowOf)];
  const runs = ['RUNS', ...status.members.map((member) => member.runs ?? '-')];
  const hasRuns = status.members.some((member) => member.runs !== undefined);
  const table = tableText(
    hasRuns ? rows.map((row, i) => row.toSpliced(-1, 0, runs[i] ?? '')) : rows,
  );
  return `${headLine(status.group, status.leader)}${table}`;
}
