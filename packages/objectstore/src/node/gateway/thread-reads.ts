import type { Runtime } from 'kontiki';
import type { LocalBlocks } from '../../rpc/datanode/local-blocks.js';
import type { DatanodeChannel } from './draft-writer.js';

const NOTE_MS = 100;

/** The reads of a gateway thread from the datanode on the main thread. */
export function threadReads(
  channel: DatanodeChannel,
  runtime: Pick<Runtime, 'timers'>,
): LocalBlocks {
  let unnoted = 0;
  const note = (): void => {
    channel.notify('noteRead', { bytes: unnoted });
    unnoted = 0;
  };
  return {
    place: (range) => channel.call('place', range),
    read: async (range) => (await channel.call('read', range)).attached,
    noteRead(bytes) {
      if (unnoted === 0) runtime.timers.schedule(NOTE_MS, note, true);
      unnoted += bytes;
    },
  };
}
