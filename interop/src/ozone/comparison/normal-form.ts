/** Removes from a command's result what is not compared. */
import type { Step } from './transcript.js';

/** Times and ids vary from run to run. The manual lists the last three among the differences. */
const IGNORED_FIELDS = new Set([
  ...['creationTime', 'modificationTime', 'snapshotId', 'checkpointDir'],
  ...['containerID', 'localID', 'generation'],
  ...['ETag', 'referencedSize', 'referencedReplicatedSize'],
]);

/** Ozone adds an entry for the creator's group, which only the server's machine can tell it. */
function isCreatorsGroup(value: unknown): boolean {
  const { type, aclList } = (value ?? {}) as { type?: unknown; aclList?: unknown };
  return type === 'GROUP' && String(aclList) === 'READ,LIST';
}

function withoutIgnored(field: string, value: unknown): unknown {
  if (IGNORED_FIELDS.has(field)) return undefined;
  return Array.isArray(value) ? value.filter((one) => !isCreatorsGroup(one)) : value;
}

/** Of a failure, the exit status and Ozone's code or the exception count, and not the wording. */
export function normalFormOf({ name, status, output }: Step): string {
  if (status !== 0) {
    return `fails with ${status} ${/^(?:[A-Z_]{6,}(?= )|[\w.]+Exception)/.exec(output) ?? ''}`;
  }
  if (/^[[{]\s/.test(output)) return JSON.stringify(JSON.parse(output, withoutIgnored), null, 1);
  const lines = output
    .replace(/\d{4}-\d\d-\d\d[T ][\d:.]+Z?/g, 'TIME')
    .split('\n')
    .map((line) => line.replace(/\s+/g, ' ').trim());
  return (name.startsWith('sh snapshot diff') ? sortedWithinKinds(lines) : lines).join('\n');
}

/** The order of the kinds of change counts, because a program replays them in that order. */
function sortedWithinKinds(lines: readonly string[]): string[] {
  const firstOfKind = (line: string): number => lines.findIndex((one) => one[0] === line[0]);
  return lines.toSorted((a, b) => firstOfKind(a) - firstOfKind(b) || a.localeCompare(b));
}
