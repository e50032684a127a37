import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StateMachineException } from 'kontiki';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { crc32c } from '../../model/crc.js';
import { frameRequest } from '../../proto/datanode-request.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import { Channel } from '../../rpc/channel.js';
import { DatanodeHost, type LocalDatanode } from './datanode-host.js';
import { LentFrames } from './lent-frames.js';
import { PipelineBatches } from './pipeline-batches.js';
import type { DatanodeApi } from './protocol.js';

const FIRST = '00000000-0000-0000-0000-000000000001';
const SECOND = '00000000-0000-0000-0000-000000000002';

const frameOf = (data: string): Buffer =>
  frameRequest(createRequest(Command.PutBlock, 1, 1), [Buffer.from(data)]);

/** A thread, and a datanode that gives these replies in turn. */
function setUp(replies: (Promise<unknown> | undefined)[]) {
  const runtime = new ManualRuntime();
  const received: unknown[] = [];
  const submit = ({ uuid }, message: Uint8Array, dataCrc: number) => {
    received.push([uuid, Buffer.from(message), dataCrc]);
    return replies.shift();
  };
  const host = new DatanodeHost(
    () => ({ writes: { submit } }) as LocalDatanode,
    () => undefined,
  );
  const calls: number[] = [];
  const handlers = {
    submit(args) {
      calls.push(args.ends.length);
      return host.handlers.submit(args);
    },
  };
  const common = { timers: runtime.timers, onFailure: assert.ifError };
  const main = new Channel({ ...common, handlers, post: (batch) => channel.receive(batch) });
  const post = main.receive.bind(main);
  const channel: Channel<unknown, DatanodeApi> = new Channel({ ...common, handlers: {}, post });
  const batches = new PipelineBatches({ channel, runtime, frames: new LentFrames(runtime.timers) });
  const write = (group: string, data: string) =>
    batches.submit(group, frameOf(data))?.then(
      ({ message, exception }) => exception ?? Buffer.from(message!).toString(),
      ({ reason, message }) => `${reason}: ${message}`,
    );
  return { runtime, received, calls, write };
}

const responding = (text: string) => Promise.resolve({ message: Buffer.from(text) });

test('the requests of one turn share a call for each pipeline', async () => {
  const { runtime, received, calls, write } = setUp(['one', 'three', 'two'].map(responding));
  const large = 'b'.repeat(70_001);
  const all = [write(FIRST, 'a'), write(SECOND, 'c'), write(FIRST, large)];
  await runtime.advance(1);
  assert.deepEqual(await Promise.all(all), ['one', 'two', 'three']);
  assert.deepEqual(calls, [2, 1]);
  assert.deepEqual(received, [
    [FIRST, frameOf('a'), crc32c('a')],
    [FIRST, frameOf(large), crc32c(large)],
    [SECOND, frameOf('c'), crc32c('c')],
  ]);
});

test('each request has its own outcome, and a refusal arrives as the exception', async () => {
  const failing = Promise.reject(new Error('too many writes'));
  failing.catch(() => undefined);
  const { runtime, write } = setUp([
    responding('before'),
    Promise.resolve({ exception: new StateMachineException('a', 'NotOpen', 'it is closed') }),
    Promise.resolve({ exception: new Error('it steps down') }),
    failing,
    responding('after'),
  ]);
  const all = [...'abcde'].map((data) => write(FIRST, data));
  await runtime.advance(1);
  const [before, refusal, ...others] = await Promise.all(all);
  assert.ok(refusal instanceof StateMachineException);
  assert.deepEqual(
    [before, refusal.causeClass, refusal.causeMessage, ...others],
    [
      ...['before', 'NotOpen', 'it is closed'],
      ...['Unavailable: it steps down', 'Unavailable: too many writes', 'after'],
    ],
  );
});

test('a node that does not lead a pipeline is not asked again for a second', async () => {
  const { runtime, write } = setUp([undefined, responding('led')]);
  const first = write(FIRST, 'a');
  await runtime.advance(1);
  assert.equal(await first, 'Unavailable: this node does not lead the pipeline');
  assert.equal(write(FIRST, 'b'), undefined);
  await runtime.advance(1000);
  const later = write(FIRST, 'c');
  await runtime.advance(1);
  assert.equal(await later, 'led');
});
