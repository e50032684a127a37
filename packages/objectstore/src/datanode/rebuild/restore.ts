/**
 * `fsck --repair` deletes a node's orphans, and must not do so before the SCM has had a corrupt
 * container rebuilt from them. So it first has each node do that by itself (spec: O-29).
 */
import { logEvent } from '../../common/log-events.js';
import { isStoreError } from '../../model/errors.js';
import { hasChunks } from '../storage/block-reader.js';
import type { RebuildDependencies } from './block-sources.js';
import { Refill } from './refill.js';

/** Restores the unreadable blocks of a container, and of its shards, that orphans have. */
export async function restoreBlocks(deps: RebuildDependencies, containerId: number): Promise<void> {
  const { environment, containers } = deps;
  for (const container of [containers.get(containerId), ...containers.shards.allOf(containerId)]) {
    await container?.exclusive(async () => {
      // Its earlier folder may have been away, or unreadable, when the disk was written off.
      if (container.presence === 'written-off') await containers.orphans.adoptAnyFolder(container);
      if (!container.isReplica || !container.isCorrupt) return;
      const refill = new Refill(deps, container, environment.signal);
      try {
        for await (const block of container.blocks()) {
          if (await hasChunks(environment, container, block)) continue;
          if (!(await refill.restore(block))) continue;
          const name = `block ${block.localId} of container ${container.id}`;
          const event = logEvent({ code: 'block-restored' });
          environment.logger.log('info', `${name} is restored from a kept file`, event);
        }
        await refill.makeDurable();
      } catch (error) {
        if (!isStoreError(error)) containers.onWriteError(container, error);
        throw error;
      }
    });
  }
}
