import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { MemoryTransport, NULL_LOGGER, nodeRuntime, RaftProperties, type Runtime } from 'kontiki';
import { StoreError } from '../model/errors.js';
import type { GroupMembers } from '../rpc/api/group-api.js';
import { machineFileSystem } from '../rpc/file-system.js';
import { simulatedEngine } from './engine/simulated-engine.test-support.js';
import { roleFolder } from './folder.test-support.js';
import type { Leadership } from './group-leader.js';
import { RELEASE_LEVEL } from './levels.js';
import { ManualRuntime } from './manual-runtime.test-support.js';
import type { Probe } from './member-probes.js';
import { corruption } from './records.js';
import { ReplicatedService } from './replicated-service.js';

const parse = (args: unknown) => args;
const fail = (error: Error) => () => Promise.reject(error);
const definition = {
  name: 'om',
  formatVersion: 1,
  commands: {
    echo: {
      parse,
      since: ({ level }: { level: number }) => level,
      prepare: () => 'prepared',
      conceal: () => 'concealed',
      apply: (_tx: unknown, args: unknown, { timeMs, prepared }: never) => [args, prepared, timeMs],
    },
    plain: { parse, apply: (_tx: unknown, args: unknown) => args },
    present: { parse, since: 2, apply: fail(new StoreError('NoSuchKey', 'it is refused')) },
    future: { parse, since: RELEASE_LEVEL + 1, apply: () => ({}) },
  },
  queries: {
    corrupt: { parse, run: fail(corruption('db', 'a bit has flipped')) },
    missing: { parse, run: fail(new StoreError('NoSuchKey', 'it is missing')) },
  },
};

/** The only member of a group, before its start. */
function loneMember(t: TestContext, runtime: Runtime = nodeRuntime()) {
  let close = async (): Promise<void> => undefined;
  t.after(() => close());
  const { folder, failures, onFailure } = roleFolder(t);
  const node = { id: randomUUID(), address: '127.0.0.1:9000' };
  const context = {
    node,
    clusterId: randomUUID(),
    directory: folder,
    fileSystem: machineFileSystem(),
    databaseEngine: simulatedEngine(),
    bindHost: '127.0.0.1',
    tls: undefined,
    raft: new RaftProperties(),
    runtime: { ...runtime, transport: new MemoryTransport({ runtime }) },
    logger: NULL_LOGGER,
    onFailure,
    founders: [node],
    connections: { send: () => assert.fail('a lone member calls nobody') },
  };
  let onLead = (_: Leadership): void => undefined;
  const leads = new Promise<Leadership>((resolve) => (onLead = resolve));
  const service = new ReplicatedService(definition as never, context, async (leadership) => {
    onLead(leadership);
    await once(leadership.signal, 'abort');
  });
  close = () => service.close();
  const call = (method: string, args = {}) =>
    service.handle({ service: 'om', method, args, requestId: randomUUID() });
  return { service, node, folder, failures, call, leads };
}

test('the text of parsed arguments is logged, unless the command conceals them', async (t) => {
  const { service, folder, leads } = loneMember(t);
  await service.start();
  await leads;
  const call = (method: string, argsText: string) => {
    const parsed = { args: JSON.parse(argsText), argsText, isParsed: true };
    return service.handle({ service: 'om', method, requestId: randomUUID(), ...parsed });
  };
  assert.deepEqual(await call('plain', '{ "name": "public" }'), { name: 'public' });
  await call('echo', '{ "level": 1, "key": "secret" }');
  const log = readdirSync(folder, { recursive: true }).find((name) => name.includes('log_inprog'));
  const logged = readFileSync(`${folder}/${log}`, 'latin1');
  assert.ok(logged.includes('"args":{ "name": "public" }'));
  assert.ok(logged.includes('"args":"concealed"') && !logged.includes('secret'));
});

test("the leader decodes neither the arguments nor the result of a thread's command", async (t) => {
  const { service, leads } = loneMember(t);
  await service.start();
  await leads;
  // The log copies a short entry, so that it does not keep Node's pool of buffers alive.
  for (const length of [1, 5000, 100_000]) {
    const args = { name: 'x'.repeat(length) };
    const parsed = { args, argsText: JSON.stringify(args), isParsed: true };
    const request = { service: 'om', method: 'plain', requestId: randomUUID(), ...parsed };
    assert.ok((await service.handle(request)) === args, `with ${length} characters`);
  }
});

test('a caller on the main thread cannot change a stored result', async (t) => {
  const { service, leads } = loneMember(t);
  await service.start();
  await leads;
  const send = () =>
    service.handle({ service: 'om', method: 'plain', args: { names: ['a'] }, requestId: 'r' });
  (await send()).names.push('b');
  assert.deepEqual(await send(), { names: ['a'] });
});

test('a lone member serves its commands, its queries and the calls of its group', async (t) => {
  const { service, node, failures, call, leads } = loneMember(t);
  await assert.rejects(call('echo'), /this node is not the leader of the OM/);
  await service.start();
  const leadership = await leads;

  await t.test("a command is logged concealed, prepared and with the leader's time", async () => {
    leadership.timeMs = () => 7.5;
    assert.deepEqual(await call('echo', { level: 2 }), ['concealed', 'prepared', 7]);
    await assert.rejects(call('present'), { reason: 'NoSuchKey' });
  });

  await t.test('a retry joins its first attempt while that runs, and no longer', async (t) => {
    const { mock } = t.mock.method(definition.commands.echo, 'prepare');
    const send = () => service.handle({ service: 'om', method: 'echo', args: {}, requestId: 'r' });
    await Promise.all([send(), send()]);
    assert.equal(mock.callCount(), 1);
    await send();
    assert.equal(mock.callCount(), 2);
  });

  await t.test('a command of a later level is refused, as is an unknown one', async () => {
    await assert.rejects(call('echo', { level: RELEASE_LEVEL + 1 }), { message: /this echo/ });
    await assert.rejects(call('future'), { reason: 'NotSupported', message: /(?<!this )future/ });
    await assert.rejects(call('toString'), /has no method "toString"/);
  });

  await t.test('only a query that the database fails is sent to another member', async () => {
    await assert.rejects(call('corrupt'), { reason: 'Unavailable', message: /has flipped/ });
    await assert.rejects(call('missing'), { reason: 'NoSuchKey' });
  });

  await t.test('a call that Raft refuses can be retried elsewhere', async (t) => {
    t.mock.method(service.raft, 'submit', async () => ({ exception: new Error('it steps down') }));
    await assert.rejects(call('missing'), { reason: 'Unavailable', message: /it steps down/ });
  });

  await t.test('a fresh list of the members follows a barrier, and another does not', async () => {
    const barrier = t.mock.method(service, 'barrier');
    await call('getMembers');
    assert.equal(barrier.mock.callCount(), 0);
    const { states } = (await call('getMembers', { isFresh: true })) as GroupMembers;
    assert.deepEqual(states, [{ ...node, isVoter: true, health: 'healthy', lag: 0 }]);
    assert.deepEqual([await call('catchUp'), barrier.mock.callCount()], [{}, 2]);
  });

  await t.test('changes of the members are checked', async () => {
    for (const method of ['checkRemoval', 'removeMember']) {
      await assert.rejects(call(method, { nodeId: node.id }), /the last OM member/);
    }
    const add = (id: string, address: string) => call('addMember', { node: { id, address } });
    await assert.rejects(add(node.id, 'no address'), /no address/);
    await assert.rejects(add(randomUUID(), '127.0.0.1:9100'), /a lone member calls nobody/);
  });

  await t.test('a close ends the leadership and the copies, without a failure', async () => {
    await call('startCopy', { copyId: 'a' });
    await service.close();
    await assert.rejects(call('continueCopy', { copyId: 'a' }), /the database copy has expired/);
    assert.deepEqual([leadership.signal.aborted, failures], [true, []]);
  });
});

test('a group that Raft has given up is reported within a second, and once', async (t) => {
  for (const isFailing of [true, false]) {
    const runtime = new ManualRuntime();
    const { service, failures, call } = loneMember(t, runtime);
    const division: { failure?: Error } = {};
    t.mock.method(service.raft, 'start', async () => undefined);
    t.mock.method(service.raft, 'findDivision', () => division);
    await service.start();
    if (isFailing) division.failure = new Error('its log has failed');
    await runtime.advance(1000);
    assert.equal(failures.length, Number(isFailing));
    const { problem } = (await call('probeMember')) as Probe;
    await runtime.advance(1000);
    await service.close();
    assert.deepEqual([failures.length, runtime.scheduled.size], [Number(isFailing), 0]);
    assert.equal(problem, division.failure?.message);
  }
});
