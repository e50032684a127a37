import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../common/logger.js';
import { defineStateMachine } from './define.js';
import { Interpreter } from './interpreter.js';
import { encodeRequest, MIGRATE, requestHead } from './messages.js';
import { programOf } from './program.js';

test('an entry without effect does not wait at the gate of a migration', () => {
  const spec = { initial: () => ({}), commands: { add: () => 1 } };
  const previous = defineStateMachine(spec);
  const program = programOf(defineStateMachine({ ...spec, version: 2, previous }), '');
  const server = {
    id: 'n0',
    runtime: { clock: { nowMs: () => 0, wallTimeMs: () => 0 }, random: { nextUint32: () => 0 } },
    codeOfPeers: () => new Map(),
    // The gate stays closed for as long as its own write is pending.
    write: () => new Promise(() => undefined),
  };
  const interpreter = new Interpreter(program, {
    logger: NULL_LOGGER,
    state: () => ({ version: 1 }),
    server: () => server,
    appliedIndex: () => 0,
  });
  const waits = (version: number, name: string): boolean => {
    const logData = encodeRequest(requestHead(version, name), 1, program.codec);
    const context = { logData, exception: undefined };
    const started = interpreter.startTransaction(context);
    assert.equal(context.exception, undefined);
    return started instanceof Promise;
  };
  assert.deepEqual([waits(2, 'add'), waits(1, 'add'), waits(1, MIGRATE)], [true, true, false]);
});
