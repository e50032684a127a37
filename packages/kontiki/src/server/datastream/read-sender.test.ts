import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { NULL_LOGGER } from '../../common/logger.js';
import type { ToWorker } from '../../rpc/datastream/threads/messages.js';
import { StreamEnds } from '../../rpc/datastream/threads/stream-ends.js';
import type { PacketHead } from '../../rpc/datastream/types.js';
import { ReadSender } from './read-sender.js';
import { idsWithoutStream } from './replies.js';
import type { StreamEnvironment } from './types.js';

const HEADER = { clientId: new Uint8Array(16), streamId: 1 } as PacketHead;
const ENVIRONMENT = { limitRequests: (call) => call() } as StreamEnvironment;

for (const ending of ['has dropped the chunk', 'has died'] as const) {
  test(`a stopped read ends its source only once the I/O thread ${ending}`, async () => {
    const posted: ToWorker[] = [];
    const ends = new StreamEnds(
      { postMessage: (batch) => posted.push(...batch), onUseChanged() {} },
      NULL_LOGGER,
    );
    const target = { address: '127.0.0.1:1', packetBytesMax: 1_024 };
    const connection = ends.connect(1, target, { onPacket() {}, onClose() {} });
    const chunk = new Uint8Array(new SharedArrayBuffer(4));
    function* open() {
      try {
        yield chunk;
      } finally {
        chunk.fill(1);
      }
    }
    const sender = new ReadSender(connection, HEADER, idsWithoutStream('n0'), ENVIRONMENT);
    const transfer = sender.transfer({ open, run: async (_, call) => call(), signal: undefined });
    const rejected = assert.rejects(transfer, /closing/);
    await nextTurn();
    sender.stop(new Error('closing'));
    await nextTurn();

    const [, send, destroy] = posted;
    assert.ok(send?.kind === 'send' && destroy?.kind === 'destroy');
    assert.deepEqual([...(send.data[0] ?? [])], [0, 0, 0, 0], 'the thread may still be sending');
    if (ending === 'has died') ends.onExit();
    else ends.receive([{ kind: 'written', write: send.write }]);
    await rejected;
    assert.deepEqual([...chunk], [1, 1, 1, 1]);
  });
}
