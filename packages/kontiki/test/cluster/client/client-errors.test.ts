import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { KontikiError } from '#src/common/errors.js';
import * as library from '#src/index.js';
import { RaftException } from '#src/protocol/exceptions.js';

const SOURCES = fileURLToPath(new URL('../../../test/cluster/client', import.meta.url));
const CALL = /\braises\(\s*(\w+),/g;

/** Exceptions that no client test raises, and why. */
const NOT_RAISED: Readonly<Record<string, string>> = {
  RaftException: 'the base of all, abstract',
  DataStreamException: 'data streams are not built yet',
  NumberOutOfRangeException: 'only a faulty or hostile peer sends such a number',
};

const EXCEPTIONS = Object.entries(library)
  .filter(([, value]) => typeof value === 'function' && isException(value))
  .map(([name]) => name);

function isException(value: object): boolean {
  return value === RaftException || Object.prototype.isPrototypeOf.call(RaftException, value);
}

function raisedClasses(): Set<string> {
  const raised = new Set<string>();
  for (const name of readdirSync(SOURCES)) {
    if (!/^client-errors.*\.test\.ts$/.test(name)) continue;
    const text = readFileSync(`${SOURCES}/${name}`, 'utf8');
    for (const [, type = ''] of text.matchAll(CALL)) raised.add(type);
  }
  return raised;
}

test('each exception class of the library is raised by a client test, or has a reason', () => {
  assert.ok(EXCEPTIONS.length > 20);
  const raised = raisedClasses();
  const missing = EXCEPTIONS.filter((name) => !raised.has(name) && !(name in NOT_RAISED));
  assert.deepEqual(missing, []);
  const needless = Object.keys(NOT_RAISED).filter((name) => raised.has(name));
  assert.deepEqual(needless, []);
  const unknown = [...raised, ...Object.keys(NOT_RAISED)].filter(
    (name) => !EXCEPTIONS.includes(name),
  );
  assert.deepEqual(unknown, []);
});

test('all of them are KontikiErrors', () => {
  assert.ok(RaftException.prototype instanceof KontikiError);
});
