/** Sets the declared copy at startup. No state of its target keeps the node from serving. */
import { isDeepStrictEqual } from 'node:util';
import type { DeclaredSite, SiteCopy } from '../../client/admin/site.js';
import type { ObjectStore } from '../../client/object-store.js';
import { sleep, within } from '../../common/time.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import type { SetUpContext } from './set-up.js';

const STARTUP_WAIT_MS = 5000;
const FIRST_PAUSE_MS = 1000;
const LONGEST_PAUSE_MS = 600_000;

/** Never rejects. It ends when the copy is set, by this node or by anybody else. */
async function untilSet(context: SetUpContext, site: SiteCopy, declared: DeclaredSite) {
  const { runtime, logger, signal } = context;
  let first: unknown[] | undefined;
  for (let pauseMs = FIRST_PAUSE_MS; !signal.aborted; ) {
    try {
      const { url, settings } = (await site.status({ signal })) ?? {};
      first ??= [url, settings];
      if (isDeepStrictEqual(first, [url, settings])) await site.declare(declared, { signal });
      return;
    } catch (error) {
      if (signal.aborted) return;
      const isFinal = isStoreError(error, 'PreconditionFailed', 'InvalidArgument');
      const what = `the declared copy at another site is not set${isFinal ? '' : ' yet'}`;
      logger.log('warn', `${what}: ${messageOf(error)}`);
      if (isFinal) return;
    }
    // It rejects only when the signal aborts.
    await sleep(runtime, pauseMs, signal).catch(() => undefined);
    pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * pauseMs);
  }
}

export async function declareSite(
  context: SetUpContext,
  { admin }: ObjectStore,
  declared: DeclaredSite,
): Promise<void> {
  await within(context.runtime, STARTUP_WAIT_MS, untilSet(context, admin.site, declared));
}
