import { initialConfiguration, type RaftConfiguration } from '../../protocol/configuration.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { INVALID_INDEX } from '../../protocol/term-index.js';
import type { StoredConfiguration } from '../../storage/types.js';

/** Where a server that starts finds configurations. */
export interface ConfigurationSources {
  /** Those of the group that it was started with. */
  readonly peers: readonly RaftPeer[];
  /** Of `raft-meta.conf`. */
  readonly fromFile: StoredConfiguration | undefined;
  /** What a leader told with a snapshot that was on its way. */
  readonly told?: RaftConfiguration | undefined;
  /** By ascending index. */
  readonly fromLog: readonly RaftConfiguration[];
  /** Term of an entry of the log. */
  termAt(index: number): number | undefined;
  /** Of the log; behind the snapshot when it is empty. */
  readonly startIndex: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
}

/**
 * The group's own, then the file's, then the log's, by ascending index (spec: C-4). What a leader
 * told with a snapshot comes last, where the log does not say what is there: it is not that far, or
 * begins behind it, as after a snapshot that the state machine has fetched. It may have been lost
 * with the leader, so what the log has behind the snapshot counts more. Java servers write it to
 * the file.
 */
export function knownConfigurations(sources: ConfigurationSources): RaftConfiguration[] {
  const { peers, fromLog, startIndex, lastIndex, snapshotIndex } = sources;
  const fromFile = sources.fromFile?.configuration;
  const recovered = recoveredOf(sources);
  if (recovered !== undefined) return [recovered];
  const found: RaftConfiguration[] = [];
  if (peers.length > 0) found.push(initialConfiguration(peers));
  // The peers of a group that was added, before it had an entry: newer ones may be given now.
  const isInitial = fromFile?.index === INVALID_INDEX && peers.length > 0;
  const isAhead = fromFile !== undefined && fromFile.index > lastIndex;
  const isSuperseded = isAhead && fromLog.some(({ index }) => index > snapshotIndex);
  const isPassed = fromFile === undefined || isInitial || isSuperseded;
  const known = isPassed ? fromLog : [fromFile, ...fromLog];
  for (const configuration of known) {
    const last = found.at(-1);
    if (last !== undefined && configuration.index === last.index) found.pop();
    else if (last !== undefined && configuration.index < last.index) continue;
    found.push(configuration);
  }
  const { told } = sources;
  if (told === undefined || told.index <= (found.at(-1)?.index ?? -1)) return found;
  const isOpen = told.index > lastIndex || told.index < startIndex;
  if (isOpen && !fromLog.some(({ index }) => index > snapshotIndex)) found.push(told);
  return found;
}

/**
 * Members that an operator gave a group that had lost its majority: they count until the log has
 * those of a later leader. Ahead of the log, so that nothing of before takes their place.
 */
function recoveredOf(sources: ConfigurationSources): RaftConfiguration | undefined {
  const { fromFile, fromLog, lastIndex, termAt } = sources;
  const term = fromFile?.recoveredInTerm;
  if (fromFile === undefined || term === undefined) return undefined;
  if (fromLog.some(({ index }) => (termAt(index) ?? 0) > term)) return undefined;
  const { configuration } = fromFile;
  // A later leader has written there: it may be the very entry that names these members.
  const isReached = configuration.index <= lastIndex;
  if (isReached && (termAt(configuration.index) ?? Number.POSITIVE_INFINITY) > term) {
    return undefined;
  }
  return { ...configuration, index: Math.max(configuration.index, lastIndex + 1) };
}
