import { initialConfiguration, type RaftConfiguration } from '../../protocol/configuration.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { INVALID_INDEX } from '../../protocol/term-index.js';
import type { StoredConfiguration } from '../../storage/types.js';

/** The sources of configurations at startup. */
export interface ConfigurationSources {
  /** The peers passed at startup. */
  readonly peers: readonly RaftPeer[];
  /** The contents of `raft-meta.conf`. */
  readonly fromFile: StoredConfiguration | undefined;
  /** The configuration that a leader sent with a snapshot being installed. */
  readonly snapshotConfiguration?: RaftConfiguration | undefined;
  /** The log's configurations, by ascending index. */
  readonly fromLog: readonly RaftConfiguration[];
  /** Returns the term of a log entry. */
  termAt(index: number): number | undefined;
  /** The log's start index; just after the snapshot if the log is empty. */
  readonly startIndex: number;
  readonly lastIndex: number;
  readonly snapshotIndex: number;
}

/**
 * Returns the initial configuration, then the file's, then the log's, by ascending index (spec:
 * C-4).
 *
 * The snapshot configuration comes last, and only if the log does not cover its index: the log ends
 * before it, or starts after it, as after a snapshot fetched by the state machine. It may have been
 * lost with its leader, so configurations logged after the snapshot take precedence. Ratis writes
 * the snapshot configuration to the file.
 */
export function knownConfigurations(sources: ConfigurationSources): RaftConfiguration[] {
  const { peers, fromLog, startIndex, lastIndex, snapshotIndex } = sources;
  const fromFile = sources.fromFile?.configuration;
  const recovered = recoveredOf(sources);
  if (recovered !== undefined) return [recovered];
  const found: RaftConfiguration[] = [];
  if (peers.length > 0) found.push(initialConfiguration(peers));
  // The file has only the initial peers of an added group; peers passed now take precedence.
  const isInitial = fromFile?.index === INVALID_INDEX && peers.length > 0;
  const isAhead = fromFile !== undefined && fromFile.index > lastIndex;
  const isSuperseded = isAhead && fromLog.some(({ index }) => index > snapshotIndex);
  const ignoresFile = fromFile === undefined || isInitial || isSuperseded;
  const known = ignoresFile ? fromLog : [fromFile, ...fromLog];
  for (const configuration of known) {
    const last = found.at(-1);
    if (last !== undefined && configuration.index === last.index) found.pop();
    else if (last !== undefined && configuration.index < last.index) continue;
    found.push(configuration);
  }
  const { snapshotConfiguration } = sources;
  if (
    snapshotConfiguration === undefined ||
    snapshotConfiguration.index <= (found.at(-1)?.index ?? -1)
  )
    return found;
  const isOutsideLog =
    snapshotConfiguration.index > lastIndex || snapshotConfiguration.index < startIndex;
  if (isOutsideLog && !fromLog.some(({ index }) => index > snapshotIndex))
    found.push(snapshotConfiguration);
  return found;
}

/**
 * Returns the configuration that an operator forced after the loss of a quorum. It applies until
 * the log has a configuration from a later term. Its index is placed past the end of the log, so
 * that no older configuration replaces it.
 */
function recoveredOf(sources: ConfigurationSources): RaftConfiguration | undefined {
  const { fromFile, fromLog, lastIndex, termAt } = sources;
  const term = fromFile?.recoveredInTerm;
  if (fromFile === undefined || term === undefined) return undefined;
  if (fromLog.some(({ index }) => (termAt(index) ?? 0) > term)) return undefined;
  const { configuration } = fromFile;
  // If a later leader wrote at that index, the entry may be this very configuration.
  const isReached = configuration.index <= lastIndex;
  if (isReached && (termAt(configuration.index) ?? Number.POSITIVE_INFINITY) > term) {
    return undefined;
  }
  return { ...configuration, index: Math.max(configuration.index, lastIndex + 1) };
}
