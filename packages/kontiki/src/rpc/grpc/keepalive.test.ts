import assert from 'node:assert/strict';
import type { Http2Session } from 'node:http2';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { Keepalive } from './keepalive.js';

/** A session and its socket, which like Node's throws on access once the session is destroyed. */
class FakeSession {
  destroyed = false;
  closed = false;
  pings = 0;
  read = 0;

  ping(): boolean {
    this.pings++;
    return true;
  }

  get bytesRead(): number {
    if (this.destroyed) throw new Error('The socket has been disconnected from the Http2Session');
    return this.read;
  }
}

function start(mayPing?: () => boolean) {
  const session = new FakeSession();
  const manual = new ManualRuntime();
  const timeouts: string[] = [];
  const times = { keepaliveTimeMs: 100, keepaliveTimeoutMs: 10 };
  const http2 = session as unknown as Http2Session;
  const onTimeout = (text: string) => timeouts.push(text);
  const keepalive = new Keepalive(http2, session, times, manual.runtime.timers, onTimeout, mayPing);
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
  session.read++;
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

test('a connection that the peer drains is not pinged, as Node would not send it', () => {
  const { session, manual, timeouts } = start();
  session.closed = true;
  for (let i = 0; i < 20; i++) manual.turn();
  assert.equal(session.pings, 0);
  assert.deepEqual(timeouts, []);
});

test('a destroyed session is not checked, even if timers still fire', () => {
  const { session, manual, timeouts } = start();
  session.destroyed = true;
  manual.turn();
  assert.equal(manual.timers.length, 0);
  assert.deepEqual(timeouts, []);
});

test('a session that is destroyed after a ping is not checked either', () => {
  const { session, manual, timeouts } = start();
  for (let i = 0; i < 4; i++) manual.turn();
  session.destroyed = true;
  manual.turn();
  assert.equal(session.pings, 1);
  assert.deepEqual(timeouts, []);
});
