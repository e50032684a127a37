import assert from 'node:assert/strict';
import { test } from 'node:test';
import { escaped, printable, printableLines, printableMessage } from './printable.js';

const ODD = 'a\x1b[2J\r\n\t\x9b\u2028\u202eb';

test('control characters, line ends and direction overrides are escaped, once', () => {
  const expected = String.raw`a\u001b[2J\r\n\t\u009b\u2028\u202eb`;
  assert.equal(printable(ODD), expected);
  assert.equal(printable(expected), expected);
});

test('text in any script stays as it is', () => {
  const text = 'C:\\Jürgen 钓 علی\u200cرضا 👩\u200d🔬';
  assert.equal(printable(text), text);
});

test('a template escapes its values and keeps its own line ends', () => {
  assert.equal(escaped`${'a\tb'}\t${1}\n`, 'a\\tb\t1\n');
});

test('JSON keeps its value', () => {
  const json = JSON.stringify({ [ODD]: `\\${ODD}\x7f` }, undefined, 2);
  assert.deepEqual(JSON.parse(printableLines(json)), JSON.parse(json));
});

test('a log message stays on one line', () => {
  assert.equal(printableMessage('a\x1b\r\n   b\rc'), 'a\\u001b | b\\rc');
});
