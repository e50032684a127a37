import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../../common/manual-runtime.test-support.js';
import { Presence } from '../presence.js';
import type { SocketStream } from './socket-stream.js';
import { StandIns } from './stand-ins.js';

const LIMIT_MS = 80;
const A = Uint8Array.of(1);
const B = Uint8Array.of(2);

class Fixture {
  readonly manual = new ManualRuntime();
  readonly presence = new Presence(this.manual.runtime.clock);
  readonly standIns = new StandIns(this.presence.memory, LIMIT_MS, this.manual.runtime);
  /** What was sent, and when. */
  sent: string[] = [];

  stream(id: number): SocketStream {
    const standIn = (messages: Iterable<Uint8Array>) =>
      this.sent.push(`${this.manual.now}: ${id} ${[...messages].join()}`);
    return { id, standIn } as unknown as SocketStream;
  }

  /** Advances the clock one millisecond at a time. */
  runTo(untilMs: number): string[] {
    while (this.manual.now < untilMs) this.manual.advanceTo(this.manual.now + 1);
    return this.sent.splice(0);
  }
}

test('a thread stands in for one that is late, and not longer than its limit', () => {
  const f = new Fixture();
  f.standIns.add(f.stream(2), 1, A);
  f.presence.plan(50, false);
  assert.deepEqual(f.runTo(50), [], 'it is not expected yet');
  const sent = f.runTo(1000);
  assert.ok(sent.length >= 2, sent.join());
  const times = sent.map((line) => Number.parseInt(line, 10));
  assert.ok((times[0] ?? 0) <= 50 + LIMIT_MS / 2, 'it began soon');
  assert.ok((times.at(-1) ?? 0) <= 50 + LIMIT_MS, 'and ended');
  assert.ok((times.at(-1) ?? 0) > 50 + LIMIT_MS / 2, 'not early');
});

test('nothing is sent for a thread that is on time', () => {
  const f = new Fixture();
  f.standIns.add(f.stream(2), 1, A);
  for (let nowMs = 0; nowMs < 1000; nowMs += 75) {
    f.runTo(nowMs);
    f.presence.plan(nowMs + 75, false);
  }
  assert.deepEqual(f.sent, []);
  assert.equal(f.manual.timers.length, 1);
});

test('a thread that reports between two units of work is covered during each of them', () => {
  const f = new Fixture();
  f.standIns.add(f.stream(2), 1, A);
  for (let nowMs = 0; nowMs < 1000; nowMs += 100) {
    f.presence.plan(0, false);
    assert.notDeepEqual(f.runTo(nowMs + 100), []);
  }
});

test('an unsent batch overrides the planned time, so the thread is expected immediately', () => {
  const f = new Fixture();
  f.standIns.add(f.stream(2), 1, A);
  f.presence.plan(500, true);
  assert.notDeepEqual(f.runTo(100), []);
  f.presence.confirm();
  assert.deepEqual(f.runTo(500), []);
});

test('nothing stale is sent after a pause of the whole process', () => {
  const f = new Fixture();
  f.standIns.add(f.stream(2), 1, A);
  f.presence.plan(10, false);
  f.manual.advanceTo(5000);
  assert.deepEqual(f.runTo(5200), []);
});

test('messages are removed by key, or all together with their stream', () => {
  const f = new Fixture();
  const [first, second] = [f.stream(2), f.stream(4)];
  f.standIns.add(first, 1, A);
  f.standIns.add(first, 2, B);
  f.standIns.add(second, 1, B);
  f.presence.plan(0, false);
  assert.deepEqual(f.runTo(LIMIT_MS / 4), ['20: 2 1,2', '20: 4 2']);
  f.standIns.remove(2, 1);
  f.standIns.removeAll(4);
  assert.deepEqual(f.runTo(LIMIT_MS), ['60: 2 2']);
  f.standIns.remove(2, 2);
  assert.equal(f.manual.timers.length, 0, 'nobody looks any more');
  f.presence.plan(0, false);
  f.standIns.add(first, 3, A);
  assert.deepEqual(f.runTo(LIMIT_MS + 20), ['100: 2 1']);
});
