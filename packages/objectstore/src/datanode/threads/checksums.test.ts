import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { nodeRuntime } from 'kontiki';
import { isPageAligned, MessagePool } from 'kontiki/internal';
import { chunkOf, RunningChecksums } from '../../model/checksums.js';
import { type ChecksumThreadEvents, type Job, runJob } from './checksum-jobs.js';
import { ChecksumLink } from './checksum-link.js';
import { Checksums } from './checksums.js';

const BYTES = 600 * 1024;
const data = randomBytes(BYTES);
const chunk = chunkOf(0, data);

class ManualThread {
  readonly events: ChecksumThreadEvents;
  readonly jobs: Job[] = [];
  isKilled = false;

  constructor(events: ChecksumThreadEvents) {
    this.events = events;
  }

  async answer(): Promise<void> {
    await settle();
    this.events.onResults(this.jobs.splice(0).map(runJob));
    await settle();
  }
}

/** A link whose thread serves, with ticks that the test gives. */
function setUp() {
  const { timers } = nodeRuntime();
  const threads: ManualThread[] = [];
  const warnings: string[] = [];
  const due = new Set<() => void>();
  const schedule = (_ms: number, run: () => void) => {
    due.add(run);
    return { cancel: () => void due.delete(run) };
  };
  const link = new ChecksumLink({
    timeoutMs: 5000,
    runtime: { timers: { schedule, defer: queueMicrotask, enqueue: queueMicrotask } },
    logger: { isEnabled: () => true, log: (_level, text) => void warnings.push(text) },
    platform: {
      suits: ({ length }) => length > 100,
      start(events) {
        const thread = new ManualThread(events);
        threads.push(thread);
        const kill = (): void => {
          thread.isKilled = true;
        };
        return { post: (jobs) => void thread.jobs.push(...jobs), kill };
      },
    },
  });
  const tick = (count: number): void => {
    for (let n = 0; n < count; n++) for (const run of [...due]) if (due.delete(run)) run();
  };
  const checksums = new Checksums(MessagePool.sharedPages(timers), link);
  // This starts the thread, and does not wait for it.
  equal(checksums.matches(chunk, data), true);
  const thread = threads[0] as ManualThread;
  thread.events.onResults([]);
  return { checksums, link, thread, threads, warnings, tick };
}

const flipped = Buffer.from(data).fill(data.readUInt8(BYTES - 1) ^ 1, BYTES - 1);

test('the thread verifies large chunks, and the main thread small ones', async () => {
  const { checksums, thread } = setUp();
  const verdicts = [checksums.matches(chunk, data), checksums.matches(chunk, flipped)];
  equal(checksums.matches(chunkOf(0, data.subarray(0, 9)), data.subarray(0, 9)), true);
  await settle();
  equal(thread.jobs.length, 2);
  await thread.answer();
  deepEqual(await Promise.all(verdicts), [true, false]);
});

for (const isLost of [false, true]) {
  test(`a stream has its checksums with a thread that ${isLost ? 'dies' : 'works'}`, async () => {
    const { checksums, thread } = setUp();
    const cuts = [0, 5, 16_384, 16_390, 100_000, 131_072, 400_001, BYTES];
    const parts = cuts.slice(1).map((end, n) => data.subarray(cuts[n], end));
    const running = new RunningChecksums();
    running.add(parts[0] as Buffer);
    const added = checksums.add(running, parts.slice(1), Promise.resolve());
    await settle();
    equal(thread.jobs.length, 4);
    if (isLost) thread.events.onExit(undefined);
    else await thread.answer();
    await added;
    deepEqual(running.chunk(0, BYTES), chunk);
  });
}

test('the main thread does the jobs of a thread that hangs, and ignores it (O-112)', async () => {
  const { checksums, thread, threads, warnings, tick } = setUp();
  const verdicts = [checksums.matches(chunk, data), checksums.matches(chunk, flipped)];
  await settle();
  tick(5);
  equal(thread.isKilled, false);
  tick(1);
  deepEqual([thread.isKilled, ...(await Promise.all(verdicts))], [true, true, false]);
  match(warnings.join(), /the checksum thread has ended.*has not answered for 5 s/);
  deepEqual([checksums.matches(chunk, data), threads.length], [true, 1]);
  tick(1);
  deepEqual([checksums.matches(chunk, data), threads.length], [true, 2]);
  const next = threads[1] as ManualThread;
  next.events.onResults([]);
  const verdict = checksums.matches(chunk, flipped);
  await thread.answer();
  await next.answer();
  equal(await verdict, false);
});

test('the thread copies bytes to whole pages, whose buffer is used again', async () => {
  const { checksums, thread } = setUp();
  const odd = data.subarray(0, BYTES - 1);
  const buffers = new Set<ArrayBufferLike>();
  for (let round = 0; round < 2; round++) {
    const done = checksums.aligned(odd, 8192, async (parts) => {
      deepEqual(
        parts.map((part) => isPageAligned(part, 0)),
        [true, false],
      );
      equal(Buffer.concat(parts).equals(odd), true);
      buffers.add((parts[0] as Uint8Array).buffer);
    });
    await thread.answer();
    await done;
  }
  equal(buffers.size, 1);
});

test('a buffer that a lost thread may still fill is never used again (O-112a)', async () => {
  const { checksums, thread, threads, tick } = setUp();
  const written: Buffer[] = [];
  const first = checksums.aligned(data, 0, async (parts) => {
    written.push(Buffer.concat(parts));
  });
  await settle();
  tick(7);
  await first;
  equal(checksums.matches(chunk, data), true);
  const next = threads[1] as ManualThread;
  next.events.onResults([]);
  const second = checksums.aligned(flipped, 0, async (parts) => {
    await thread.answer();
    written.push(Buffer.concat(parts));
  });
  await next.answer();
  await second;
  deepEqual([written[0]?.equals(data), written[1]?.equals(flipped)], [true, true]);
});

test('an idle thread ends without a warning, and a closed link starts none', async () => {
  const { checksums, link, thread, threads, warnings, tick } = setUp();
  tick(60);
  deepEqual([thread.isKilled, warnings], [true, []]);
  checksums.matches(chunk, data);
  threads[1]?.events.onResults([]);
  const verdict = checksums.matches(chunk, flipped);
  notEqual(typeof verdict, 'boolean');
  link.close();
  deepEqual([await verdict, checksums.matches(chunk, data), threads.length], [false, true, 2]);
});
