import type { Logger } from '../../common/logger.js';
import type { RaftEngine } from '../../core/types.js';
import { INVALID_INDEX } from '../../protocol/term-index.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { RaftLog } from '../../storage/types.js';
import type { ServerConfig } from '../shared/server-config.js';

/** How often a purge that had to keep entries is tried again. */
const RETRY_MS = 1000;
/**
 * A flush comes after little log. This share of the state's size is cheaper to send than a copy.
 */
const LAG_SHARE = 1 / 10;

/** What `LogPurger` uses of its division. */
export interface LogPurgerDependencies {
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly stateMachine: Pick<StateMachine, 'durableApi'>;
  readonly log: Pick<RaftLog, 'purge' | 'purgeIndexKeeping' | 'startIndex'>;
  readonly engine: Pick<RaftEngine, 'neededIndices' | 'onLogPurged'>;
  nowMs(): number;
}

/**
 * Purges the entries that a snapshot covers. A transfer may outlast several snapshots, and its
 * receiver would then need the next one, without end. So the entries that it needs stay until it
 * has them, within a limit of bytes.
 */
export class LogPurger {
  readonly #deps: LogPurgerDependencies;
  #postponed: { readonly upTo: number; readonly atMs: number } | undefined;
  #holds = 0;

  constructor(deps: LogPurgerDependencies) {
    this.#deps = deps;
  }

  /** Keeps the whole log, within the limit, until the result is called. */
  hold(): () => void {
    this.#holds++;
    return () => void this.#holds--;
  }

  /** Returns whether any entries were removed. */
  purge(upTo: number, ignoresGap: boolean): boolean {
    const { config, engine, log, logger, nowMs, stateMachine } = this.#deps;
    const { any, catchingUp } = engine.neededIndices(nowMs());
    const unneeded = this.#holds > 0 ? INVALID_INDEX : catchingUp - 1;
    const limit = config.snapshot.catchUpBytes;
    const lagBytes = Math.min(limit, LAG_SHARE * (stateMachine.durableApi?.sizeBytes ?? 0));
    const keeping = (after: number, bytes: number): number =>
      after >= upTo || bytes === 0 ? upTo : Math.max(after, log.purgeIndexKeeping(bytes, upTo));
    const index = Math.min(keeping(unneeded, limit), keeping(any - 1, lagBytes));
    this.#postponed = index < upTo ? { upTo, atMs: nowMs() + RETRY_MS } : undefined;
    const before = log.startIndex;
    if (index < 0 || log.purge(index, false, ignoresGap) <= before) return false;
    engine.onLogPurged(log.startIndex);
    if (index > unneeded) {
      const what = `purged the log before ${log.startIndex} during the transfer of a snapshot`;
      const next = 'If transfers repeat, raise kontiki.server.log.catch-up.byte-limit';
      logger.log('warn', `${what}. ${next}`);
    }
    return true;
  }

  /** Removes the entries that were kept, once nobody needs them. */
  update(nowMs: number): void {
    const postponed = this.#postponed;
    if (postponed !== undefined && nowMs >= postponed.atMs) this.purge(postponed.upTo, true);
  }
}
