import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { createDeferred } from '../../../runtime/deferred.js';
import { ThreadPort, type ThreadPortOptions } from './thread-port.js';

function threads() {
  const state = { asked: [] as string[], pausesMs: [] as number[], refusals: new Set<number>() };
  const deaths: (() => void)[] = [];
  const options: ThreadPortOptions = {
    logger: { isEnabled: () => false, log: () => undefined },
    timers: {
      schedule(delayMs, callback) {
        state.pausesMs.push(delayMs);
        queueMicrotask(callback);
        return { cancel: () => undefined };
      },
    },
    async listen(port, copyOf) {
      const descriptor = state.asked.push(`${port} ${copyOf}`);
      if (state.refusals.has(descriptor)) throw new Error('no child process');
      const ended = createDeferred<void>();
      deaths.push(() => ended.resolve());
      const close = async (): Promise<void> => ended.resolve();
      return { address: { host: 'h', port: 7 }, descriptor, ended: ended.promise, close };
    },
  };
  return { state, deaths, options };
}

it('dead threads of a port are replaced, and the first binds it again', async () => {
  const { state, deaths, options } = threads();
  const port = await ThreadPort.open(0, 2, options);
  state.refusals.add(3);
  for (const die of deaths.splice(0)) die();
  await settle();
  await port.close();
  await settle();
  assert.deepEqual(state.asked, ['0 undefined', '7 1', '7 undefined', '7 undefined', '7 4']);
  assert.deepEqual(state.pausesMs, [100, 100, 200]);
});

it('a data stream port whose socket cannot be copied is served by one thread', async () => {
  const { state, options } = threads();
  state.refusals.add(2);
  assert.equal((await ThreadPort.open(0, 2, options)).address.port, 7);
});
