import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { APPLIED } from './positions.js';
import { DatabaseStateMachine } from './state-machine.js';
import { storageOf } from './storage.js';
import { table } from './types.js';

const ROWS = table<number>('r');

test('the position of a copy names no command that is still being applied', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-machine-'));
  let finish = () => {};
  const gate = new Promise<void>((resolve) => (finish = resolve));
  const slow = { parse: (args) => args, apply: (tx) => gate.then(() => tx.put(ROWS, 'a', 1)) };
  const machine = new DatabaseStateMachine({
    definition: { name: 'om', formatVersion: 1, queries: {}, commands: { slow } },
    directory: join(folder, 'db'),
    storage: storageOf(),
    runtime: nodeRuntime(),
    logger: NULL_LOGGER,
    beforeCommand() {},
    onFailure: assert.fail,
  } as never);
  t.after(() => machine.close().then(() => rm(folder, { recursive: true })));
  const storage = { currentDirectory: folder, readConfiguration: async () => undefined };
  await machine.initialize(undefined as never, storage as never);
  const copied = async () => {
    const database = machine.upToDate();
    return [database.get(APPLIED, '')?.index, await database.load(ROWS, 'a')];
  };
  machine.notifyTermIndexUpdated(1, 0);
  assert.deepEqual(await copied(), [0, undefined]);

  const logged = { version: 1, requestId: 'r', timeMs: 0, method: 'slow', args: {} };
  const context = { logEntry: { term: 1, index: 1 }, logData: Buffer.from(JSON.stringify(logged)) };
  machine.applyTransactionSerial(context as never);
  const applied = machine.applyTransaction(context as never);
  assert.deepEqual(await copied(), [0, undefined]);
  assert.equal(machine.state?.appliedIndex, 0);
  finish();
  await applied;
  assert.deepEqual(await copied(), [1, 1]);
  machine.notifyTermIndexUpdated(1, 2);
  assert.deepEqual(await copied(), [2, 1]);
});
