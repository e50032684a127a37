import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandLine, numberOf, parseCommandLine, textOf } from './command-line.js';

test('a command survives a round trip, whatever its values contain', () => {
  const text = 'a b=c\tä+%\n,|';
  const command = parseCommandLine(commandLine('run', { text, inFlight: 256 }));
  assert.equal(command.name, 'run');
  assert.equal(textOf(command, 'text'), text);
  assert.equal(numberOf(command, 'inFlight'), 256);
});

test('says which argument is missing or not a number', () => {
  const command = parseCommandLine(commandLine('run', { kind: 'write' }));
  assert.throws(() => textOf(command, 'seconds'), /run needs seconds/);
  assert.throws(() => numberOf(command, 'kind'), /kind is not a number/);
});
