import type { RaftConfiguration } from '../../protocol/configuration.js';
import type { RaftStorage } from '../../storage/types.js';

/**
 * Stores the last configuration that a snapshot covers, before the log drops its entry. With the
 * snapshot's state and an outdated configuration, this server could win an election that it must
 * not win. The initial configuration has no log entry and is not stored.
 */
export async function persistCoveredConfiguration(
  storage: Pick<RaftStorage, 'persistConfiguration'>,
  covered: RaftConfiguration | undefined,
): Promise<void> {
  if (covered !== undefined && covered.index >= 0) await storage.persistConfiguration(covered);
}
