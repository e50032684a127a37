import { writeFileSync } from 'node:fs';
import { describeMachine, type Machine } from '../machine.js';
import type { GroupsOptions } from './options.js';

/** A server process while it idles. */
export interface MemberFigures {
  /** 1 is a whole processor. */
  readonly cpuShare: number;
  /** Resident. */
  readonly memoryBytes: number;
  /** Heap and buffers after a full collection. */
  readonly heapBytes: number;
  /** Sent by this server: heartbeats, as there is no other load. */
  readonly appendsPerSecond: number;
  readonly appendStreams: number;
  readonly leads: number;
  readonly threads: number;
  readonly descriptors: number;
}

export interface StartFigures {
  /** Until all servers serve. */
  readonly servedMs: number;
  /** Used by all servers together until then; it says more than the time on a busy machine. */
  readonly servedCpuSeconds: number;
  /** Until each group has a leader that is ready, and all servers know it. */
  readonly leadersMs: number;
  readonly leadersCpuSeconds: number;
}

export interface GroupsFigures {
  readonly empty: readonly MemberFigures[];
  readonly idle: readonly MemberFigures[];
  readonly start: StartFigures;
  /** One write to each group. */
  readonly writesMs: number;
  readonly stopMs: number;
  readonly restart: StartFigures;
  readonly restopMs: number;
}

/** A run, as it is written to a JSON file. */
export interface GroupsReport extends GroupsFigures {
  readonly workload: 'groups';
  readonly machine: Machine;
  readonly options: Omit<GroupsOptions, 'json'>;
  /** Bytes per group in each process, relative to a server without groups. */
  readonly memoryPerGroupBytes: readonly number[];
  readonly heapPerGroupBytes: readonly number[];
}

export function makeGroupsReport(options: GroupsOptions, figures: GroupsFigures): GroupsReport {
  const { json: _json, ...kept } = options;
  const above = (of: (member: MemberFigures) => number) =>
    figures.idle.map((member, i) => {
      const empty = figures.empty[i];
      return empty === undefined ? 0 : (of(member) - of(empty)) / options.groups;
    });
  return {
    workload: 'groups',
    machine: describeMachine(),
    options: kept,
    memoryPerGroupBytes: above(({ memoryBytes }) => memoryBytes),
    heapPerGroupBytes: above(({ heapBytes }) => heapBytes),
    ...figures,
  };
}

const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;
const kilobytes = (bytes: number) => `${(bytes / 1e3).toFixed(1)} KB`;

/** Prints a report, and writes it as JSON if a path is given. */
export function publishGroups(report: GroupsReport, json: string | undefined): void {
  for (const line of linesOf(report)) console.log(line);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(report, null, 2)}\n`);
}

function startText(figures: StartFigures): string {
  const { servedMs, servedCpuSeconds, leadersMs, leadersCpuSeconds } = figures;
  const text = (ms: number, cpuSeconds: number) =>
    `after ${seconds(ms)} (CPU ${cpuSeconds.toFixed(1)} s)`;
  return (
    `all serve ${text(servedMs, servedCpuSeconds)}, ` +
    `all groups have leaders ${text(leadersMs, leadersCpuSeconds)}`
  );
}

function linesOf(report: GroupsReport): string[] {
  const { machine, options, start, restart, idle } = report;
  const tls = options.tls ? 'mutual TLS' : 'plain';
  const each = (words: (member: MemberFigures, i: number) => string) => idle.map(words).join(', ');
  const sent = idle.reduce((sum, { appendsPerSecond }) => sum + appendsPerSecond, 0);
  const perGroup = (bytes: readonly number[]) => bytes.map(kilobytes).join(', ');
  return [
    `groups: ${options.groups} groups of three servers, ${tls}`,
    `  machine     ${machine.processors}, Node ${machine.node}, ${machine.system}`,
    `  start       ${startText(start)}`,
    `  idle        CPU ${each(({ cpuShare }) => `${(cpuShare * 100).toFixed(1)} %`)} of a ` +
      `processor, over ${options.seconds} s; they lead ${each(({ leads }) => String(leads))}`,
    `  memory      per group: ${perGroup(report.memoryPerGroupBytes)} resident, ` +
      `${perGroup(report.heapPerGroupBytes)} heap and buffers`,
    `              in all ${each(({ memoryBytes }) => `${Math.round(memoryBytes / 2 ** 20)} MiB`)}`,
    `  traffic     ${Math.round(sent)} heartbeats/s in total; streams to others: ` +
      each(({ appendStreams }) => String(appendStreams)),
    `  system      threads ${each(({ threads }) => String(threads))}; ` +
      `descriptors ${each(({ descriptors }) => String(descriptors))}`,
    `  writes      one to each group, applied by all: ${seconds(report.writesMs)}`,
    `  stop        ${seconds(report.stopMs)}`,
    `  restart     ${startText(restart)}; stop ${seconds(report.restopMs)}`,
  ];
}
