import type { PeerSet } from '../protocol/configuration.js';
import type { ConfigurationFailure } from './commands.js';
import type { CoreState } from './state.js';

/** A configuration change that a client waits for. There is at most one. */
export interface PendingChange {
  readonly requestId: number;
  /** The target configuration, while new peers catch up (spec: consensus 4.2). */
  staging: PeerSet | undefined;
}

/** The new configuration is committed (spec: consensus 4.4). */
export function finishChange(s: CoreState): void {
  const change = s.leader?.change;
  if (s.leader === undefined || change === undefined || change.staging !== undefined) return;
  s.leader.change = undefined;
  s.emit({ kind: 'configurationDone', requestId: change.requestId });
}

/** Fails the client's request. An entry that was already appended may still be committed. */
export function failChange(s: CoreState, failure: ConfigurationFailure): void {
  const change = s.leader?.change;
  if (s.leader === undefined || change === undefined) return;
  s.leader.change = undefined;
  s.emit({ kind: 'configurationFailed', requestId: change.requestId, failure });
}

/**
 * No change may start until the previous one is complete and committed (spec: consensus 4.1 check
 * 2).
 */
export function isChanging(s: CoreState): boolean {
  const conf = s.configurations.current;
  return conf.old !== undefined || s.leader?.change !== undefined || s.commitIndex < conf.index;
}
