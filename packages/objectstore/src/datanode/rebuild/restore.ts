/**
 * `fsck --repair` deletes a node's orphans, and must not do so before the SCM has had a corrupt
 * container rebuilt from them. So it first has each node do that by itself (spec: O-29).
 */
import { logEvent } from '../../common/log-events.js';
import { isStoreError } from '../../model/errors.js';
import { hasChunks } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { RebuildDependencies } from './block-sources.js';
import { Refill } from './refill.js';

/** Restores the unreadable blocks of a container, and of its shards, that orphans have. */
export async function restoreBlocks(deps: RebuildDependencies, containerId: number): Promise<void> {
  const { containers } = deps;
  for (const container of [containers.get(containerId), ...containers.shards.allOf(containerId)]) {
    await container?.exclusive(async () => {
      // Its earlier folder may have been away, or unreadable, when the disk was written off.
      if (container.presence === 'written-off') await containers.orphans.adoptAnyFolder(container);
      if (!container.isReplica || !container.isCorrupt) return;
      await restoreIn(deps, container).catch((error) => {
        if (!isStoreError(error)) containers.onWriteError(container, error);
        throw error;
      });
    });
  }
}

async function restoreIn(deps: RebuildDependencies, container: Container): Promise<void> {
  const { environment } = deps;
  const { logger, signal } = environment;
  const refill = new Refill(deps, container, signal);
  for await (const page of container.blocks()) {
    for (const block of page) {
      signal.throwIfAborted();
      if ((await hasChunks(environment, container, block)) || !(await refill.restore(block)))
        continue;
      const name = `block ${block.localId} of container ${container.id}`;
      logger.log(
        'info',
        `${name} is restored from a kept file`,
        logEvent({ code: 'block-restored' }),
      );
    }
  }
  await refill.makeDurable();
}
