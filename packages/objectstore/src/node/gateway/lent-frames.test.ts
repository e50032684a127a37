import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loanOf } from 'kontiki/internal';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { DatanodeHost, type LocalDatanode } from './datanode-host.js';
import { LentFrames, LOAN_MS } from './lent-frames.js';

const group = '00000000-0000-0000-0000-000000000001';

/** A thread and a pipeline, whose `use` gets each message before the reply. */
function setUp(use: (message: Uint8Array) => void) {
  const runtime = new ManualRuntime();
  const frames = new LentFrames(runtime.timers);
  const messages: Uint8Array[] = [];
  const submit = async (_groupId, message: Uint8Array) => {
    messages.push(message);
    use(message);
    return {};
  };
  const { handlers } = new DatanodeHost(
    () => ({ writes: { submit } }) as unknown as LocalDatanode,
    (loanId) => frames.takeBack(loanId),
  );
  const send = async (byte: number) => {
    const frame = frames.frameOf([Buffer.alloc(100_000, byte)]);
    const args = structuredClone({ group, ends: [100_000], dataCrcs: [0], ...frame });
    return (await handlers.submit(args)).outcomes;
  };
  /** The bytes that each message has now. */
  const contents = () => messages.map((message) => [...new Set(message)]);
  return { runtime, messages, send, contents };
}

test('the memory of a frame is used again after its reply', async () => {
  const { send, contents } = setUp(() => undefined);
  await send(1);
  await send(2);
  assert.deepEqual(contents(), [[2], [2]]);
});

test('a frame stays unchanged for as long as the log keeps it', async () => {
  const { runtime, messages, send, contents } = setUp((message) => loanOf(message)!.retain());
  await send(1);
  await send(2);
  assert.deepEqual(contents(), [[1], [2]]);
  loanOf(messages[0])!.release();
  await send(3);
  assert.deepEqual(contents(), [[3], [2], [3]]);
  await runtime.advance(2 * LOAN_MS);
  await send(4);
  assert.deepEqual(contents(), [[3], [2], [3], [4]]);
});

test('the memory of a write that has failed is not used again', async () => {
  const { send, contents } = setUp(() => {
    throw new Error('the log has failed');
  });
  for (const byte of [1, 2]) assert.deepEqual(await send(byte), ['the log has failed']);
  assert.deepEqual(contents(), [[1], [2]]);
});
