import type { Logger, Runtime } from 'kontiki';
import type { Finding } from '../../model/findings.js';

const REFRESH_MS = 30_000;

/**
 * Returns a reader of the peers that had an unreachable port at the latest `check`. The probes of
 * the links omit the ports for data streams and reads, so the metric uses the check of `status`.
 *
 * A read starts the next check and does not wait for it. Without scrapes nothing runs.
 */
export function watchClosedPorts(
  check: () => Promise<readonly Finding[]>,
  clock: Pick<Runtime['clock'], 'nowMs'>,
  logger: Logger,
): () => ReadonlySet<string> {
  let peers: ReadonlySet<string> = new Set();
  let dueMs = Number.NEGATIVE_INFINITY;
  return () => {
    if (clock.nowMs() < dueMs) return peers;
    dueMs = clock.nowMs() + REFRESH_MS;
    check().then(
      (findings) => {
        peers = new Set(findings.flatMap(({ fields }) => fields?.peer ?? []));
      },
      (error) => logger.log('warn', 'the ports of the other nodes could not be checked', { error }),
    );
    return peers;
  };
}
