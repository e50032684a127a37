import { sleep } from '../../common/time.js';
import { messageOf, StoreError } from '../../model/errors.js';
import type { Platform } from '../platform.js';

const CHECK_MS = 1000;

/**
 * Stops a node whose directory was removed, unmounted or replaced by a copy. Its open logs and
 * databases would go on taking writes that the next start does not find.
 */
export async function watchDirectory(
  { identityOf, runtime }: Pick<Platform, 'identityOf' | 'runtime'>,
  path: string,
  onFailure: (error: Error) => void,
): Promise<{ close(): Promise<void> }> {
  const closer = new AbortController();
  const first = await identityOf?.(path);
  const watch = async (): Promise<void> => {
    while (first !== undefined) {
      await sleep(runtime, CHECK_MS, closer.signal);
      if ((await identityOf?.(path)) !== first) throw new Error('another directory is there');
    }
  };
  const watching = watch().catch((cause) => {
    if (closer.signal.aborted) return;
    const what = `${path} was removed or replaced while the node ran (${messageOf(cause)})`;
    const next = 'Put the original back, or copy it again now, and start the node';
    onFailure(new StoreError('Unavailable', `${what}. ${next}`, { cause }));
  });
  return {
    async close() {
      closer.abort();
      await watching;
    },
  };
}
