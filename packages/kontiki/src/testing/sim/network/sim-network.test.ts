import { after, before } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeTransport } from '../../../rpc/conformance/transport-suite.test-support.js';
import { SimWorld } from '../sim-world.js';

const world = new SimWorld(1, [5, 50]);
let isOver = false;
let running: Promise<void> | undefined;

/** The suite waits in real time, so virtual time follows it, and is never ahead. */
async function followRealTime(): Promise<void> {
  while (!isOver) {
    let hasPassed = false;
    world.loop.after(1_000, 'turn', undefined, () => {
      hasPassed = true;
    });
    await world.loop.run(() => hasPassed);
    await sleep(1);
  }
}

before(() => {
  running = followRealTime();
});

after(() => {
  isOver = true;
  return running;
});

describeTransport({
  name: 'simulated network',
  transport: world.network.transport(world.startProcess('host')),
  host: 'host',
});
