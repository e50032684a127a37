/**
 * Decides which versions of a key exist when the drives of an erasure set disagree.
 *
 * A version exists if as many drives describe it alike as are needed to read it: k for an object,
 * and half of the set for a delete marker. With fewer, it depends on the drives that cannot tell
 * because they are missing, unhealed or corrupt. If the version would reach MinIO's write quorum
 * with those, a client may have been told that it is stored, so it is reported as lost. Otherwise
 * it is a remnant, of a failed write or of a deletion that a drive has missed, and importing it
 * would bring back what MinIO does not serve.
 */
import type { DriveVersion } from './xl-meta.js';

export interface Copy {
  /** The folder of the key on one drive. */
  readonly folder: string;
  /** The position of that drive in its set. */
  readonly position: number;
  readonly version: DriveVersion;
}

export type Verdict =
  /** `copies` also has those that differ in tags or locks, since their shards are as good. */
  | { readonly kind: 'exists'; readonly version: DriveVersion; readonly copies: readonly Copy[] }
  | { readonly kind: 'lost' | 'remnant'; readonly version: DriveVersion; readonly why: string };

/** MinIO's own entries that drives may have differently, and that say nothing about the object. */
const INCIDENTAL = /^x-minio-internal-(inline-data|healing|data-mov|erasure-upgraded|.*timestamp)$/;

/** The same for all copies of one write. */
function writeOf({ modifiedNs, isMarker, size, parts, erasure }: DriveVersion): string {
  const code = `${erasure?.k} ${erasure?.m} ${erasure?.blockBytes} ${erasure?.distribution}`;
  const layout = parts.map((part) => `${part.number}:${part.size}`).join();
  return `${modifiedNs} ${isMarker} ${size} ${code} ${layout}`;
}

export function metadataText({ metadata }: Pick<DriveVersion, 'metadata'>): string {
  const entries = [...metadata].filter(([name]) => !INCIDENTAL.test(name));
  return JSON.stringify(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

function groupBy<Item>(items: readonly Item[], nameOf: (item: Item) => string): Item[][] {
  if (items.length === 1) return [[...items]];
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const name = nameOf(item);
    const group = groups.get(name);
    if (group === undefined) groups.set(name, [item]);
    else group.push(item);
  }
  return [...groups.values()];
}

const versionIn = (group: readonly Copy[]): DriveVersion => (group[0] as Copy).version;

/** One verdict for each version id, in the order of their first copies. */
export function judgeVersions(copies: readonly Copy[], drives: number, unknown: number): Verdict[] {
  return groupBy(copies, ({ version }) => version.versionId).map((ofId) => {
    // A null version is overwritten in place, so one id can have several writes.
    const verdicts = groupBy(ofId, ({ version }) => writeOf(version))
      .sort((a, b) => Number(versionIn(b).modifiedNs - versionIn(a).modifiedNs))
      .map((ofWrite) => judgeWrite(ofWrite, drives, unknown));
    return verdicts.find(({ kind }) => kind !== 'remnant') ?? (verdicts[0] as Verdict);
  });
}

function judgeWrite(copies: readonly Copy[], drives: number, unknown: number): Verdict {
  const [most = [], second = []] = groupBy(copies, ({ version }) => metadataText(version)).sort(
    (a, b) => b.length - a.length,
  );
  const version = versionIn(most);
  const needed = version.erasure?.k ?? Math.ceil(drives / 2);
  if (copies.length < needed) {
    const writeQuorum = Math.max(needed, Math.floor(drives / 2) + 1);
    const kind = copies.length + unknown >= writeQuorum ? 'lost' : 'remnant';
    const why = `only ${copies.length} of the ${needed} drives that it needs have it`;
    return { kind, version, why };
  }
  if (most.length >= needed && most.length > second.length)
    return { kind: 'exists', version, copies };
  return { kind: 'lost', version, why: 'the drives disagree about its metadata, tags or lock' };
}
