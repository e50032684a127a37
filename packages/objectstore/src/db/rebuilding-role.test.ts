import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { addressOf } from '../model/address.js';
import type { ServiceRole } from '../rpc/role.js';
import { DOWN } from './fake-group.test-support.js';
import { roleFolder } from './folder.test-support.js';
import { RebuildingRole } from './rebuilding-role.js';
import { corruption } from './records.js';
import type { ServiceContext } from './replicated-service.js';

const cause = corruption('db', 'a bit has flipped');
const FIRST_TLS = {};
const REBUILDING = /it is being rebuilt from the other members, because .* a bit has flipped/;

const call = (role: Pick<ServiceRole, 'handle'>, method: string) =>
  role.handle({ service: 'om', method, args: {}, requestId: '-' });

/** A start of the member `a`, which the test ends. */
interface Start {
  readonly context: ServiceContext;
  finish(): void;
  fail(error: Error): void;
}

/** Begins the first start of the member `a` among these. `steps` has what is done to members. */
function setUp(t: TestContext, members = 'ab') {
  const { folder, directory, storage, runtime, failures, onFailure } = roleFolder(t);
  mkdirSync(directory);
  const peers = [...members].map((id) => ({ id, address: addressOf(`${id}:9000`, 'omRaft') }));
  const steps: string[] = [];
  const starts: Start[] = [];
  const events = new EventEmitter();
  const early: ServiceRole['handle'][] = [];
  const memberOf = (number: number) => ({
    raft: { id: 'a', groupIds: [1], findDivision: () => ({ group: { peers } }) },
    handle: ({ method }: { method: string }) =>
      method === 'read'
        ? Promise.resolve(number)
        : Promise.reject(method === 'corrupt' ? cause : DOWN),
    updateTls: () => void steps.push(`renew ${number}`),
    close: async () => void steps.push(`close ${number}`),
  });
  const { fileSystem } = storage;
  const node = { id: 'a', address: 'a:9000' };
  const started = RebuildingRole.start({
    name: 'om',
    context: {
      node,
      directory: folder,
      fileSystem,
      runtime,
      logger: NULL_LOGGER,
      tls: FIRST_TLS,
      onFailure,
    } as never,
    signal: new AbortController().signal,
    serveEarly: (handle) => void early.push(handle),
    start: (context) =>
      new Promise((resolve, fail) => {
        const member = memberOf(starts.length + 1);
        starts.push({ context, finish: () => resolve(member as never), fail });
        events.emit('start', starts.at(-1));
      }),
  });
  const first = starts[0]!;
  return {
    first,
    steps,
    failures,
    early,
    isMarked: () => existsSync(`${directory}/CORRUPT`),
    nextStart: async (): Promise<Start> => (await once(events, 'start'))[0],
    settle: () => runtime.advance(0),
    running(): Promise<ServiceRole> {
      first.finish();
      return started;
    },
  };
}

test('a corrupt member is marked, closed and started anew, and says so meanwhile', async (t) => {
  const { first, steps, failures, early, isMarked, nextStart, settle, running } = setUp(t);
  const role = await running();
  first.context.onFailure(cause);
  first.context.onFailure(DOWN);
  const second = await nextStart();
  assert.deepEqual([isMarked(), steps], [true, ['close 1']]);
  assert.equal(second.context.tls, FIRST_TLS);
  await assert.rejects(call(role, 'read'), REBUILDING);
  const { problem, appliedIndex } = (await call(role, 'probeMember')) as Record<string, unknown>;
  assert.deepEqual([REBUILDING.test(`${problem}`), appliedIndex], [true, -1]);
  second.context.rebuilds?.onStart(cause, []);
  role.updateTls({});
  second.finish();
  await settle();
  assert.equal(await call(role, 'read'), 2);
  role.updateTls({});
  await role.close();
  assert.deepEqual(
    [steps, failures, early],
    [['close 1', 'renew 2', 'renew 2', 'close 2'], [], []],
  );
});

test('only a read that meets corruption is sent to another member', async (t) => {
  const role = await setUp(t).running();
  await assert.rejects(call(role, 'corrupt'), { reason: 'Unavailable', message: /has flipped/ });
  await assert.rejects(call(role, 'other'), (error) => error === DOWN);
});

test('another failure, or corruption without other members, stops the node unmarked', async (t) => {
  for (const [members, error] of [
    ['ab', DOWN],
    ['a', cause],
  ] as const) {
    const { first, failures, isMarked, running } = setUp(t, members);
    const role = await running();
    first.context.onFailure(error);
    await role.close();
    assert.deepEqual([failures, isMarked()], [[error], false]);
  }
});

test('corruption during a start is acted on after it, and hides later failures', async (t) => {
  const { first, failures, nextStart, running } = setUp(t);
  for (const error of [DOWN, cause, new Error('a consequence')]) first.context.onFailure(error);
  const role = await running();
  await nextStart();
  await assert.rejects(call(role, 'read'), REBUILDING);
  assert.deepEqual(failures, [DOWN]);
});

test('a member whose first start waits for a rebuild answers already', async (t) => {
  const { first, early, running } = setUp(t);
  first.context.rebuilds?.onStart(cause, []);
  await assert.rejects(call({ handle: early[0]! }, 'read'), REBUILDING);
  assert.equal(await call(await running(), 'read'), 1);
});

test('a rebuild that fails stops the node, unless a close has ended it', async (t) => {
  for (const isClosing of [false, true]) {
    const { first, steps, failures, nextStart, settle, running } = setUp(t);
    const role = await running();
    first.context.onFailure(cause);
    const second = await nextStart();
    const closed = isClosing ? role.close() : undefined;
    assert.equal(second.context.rebuilds?.signal.aborted, isClosing);
    second.fail(DOWN);
    await (closed ?? settle());
    assert.deepEqual([failures, steps], [isClosing ? [] : [DOWN], ['close 1']]);
  }
});

test('a close waits for the mark of a corrupt member, and does not start it again', async (t) => {
  const { first, steps, isMarked, running } = setUp(t);
  const role = await running();
  first.context.onFailure(cause);
  await role.close();
  assert.deepEqual([isMarked(), steps], [true, ['close 1']]);
});
