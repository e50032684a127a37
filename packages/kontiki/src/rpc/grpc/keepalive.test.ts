import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { Keepalive } from './keepalive.js';

class FakeSession {
  readonly input = { bytesRead: 0 };
  pings = 0;

  ping(): void {
    this.pings++;
  }
}

function start(mayPing?: () => boolean) {
  const session = new FakeSession();
  const manual = new ManualRuntime();
  const timeouts: string[] = [];
  const times = { keepaliveTimeMs: 100, keepaliveTimeoutMs: 10 };
  const onTimeout = (text: string) => timeouts.push(text);
  const keepalive = new Keepalive(session, times, manual.runtime.timers, onTimeout, mayPing);
  keepalive.start();
  return { session, manual, timeouts };
}

test('a silent peer is pinged, and dropped when it does not reply', () => {
  const { session, manual, timeouts } = start();
  for (let i = 0; i < 4; i++) manual.turn();
  assert.equal(session.pings, 1);
  manual.turn();
  assert.deepEqual(timeouts, ['no reply to a ping within 10 ms']);
});

test('a reply that arrived during a process pause is read before the ping times out', () => {
  const { session, manual, timeouts } = start();
  for (let i = 0; i < 4; i++) manual.turn();
  manual.fireNext();
  session.input.bytesRead++;
  manual.endTurn();
  assert.deepEqual(timeouts, []);
  assert.equal(manual.timers.length, 1);
});

test('a silent peer that may not be pinged yet is pinged as soon as that is allowed', () => {
  let isAllowed = false;
  const { session, manual, timeouts } = start(() => isAllowed);
  for (let i = 0; i < 20; i++) manual.turn();
  assert.equal(session.pings, 0);
  isAllowed = true;
  manual.turn();
  assert.equal(session.pings, 1);
  assert.deepEqual(timeouts, []);
});
