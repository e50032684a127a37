import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageOf } from '../model/errors.js';
import { parseYaml } from './yaml.js';

const read = (text: string) => parseYaml(text, 'f.yaml');
const lines = (count: number, lineOf: (n: number) => string): string =>
  Array.from({ length: count }, (_, n) => `${lineOf(n)}\n`).join('');

function errorOf(text: string): string {
  try {
    return `no error: ${JSON.stringify(read(text))}`;
  } catch (error) {
    return messageOf(error);
  }
}

test('an alias is the latest anchor before it, however often it is used', () => {
  assert.deepEqual(read(`- &a [1]\n${lines(500, () => '- *a')}`), Array(501).fill([1]));
  assert.deepEqual(read('[&a 1, &b [*a], &a 2, *b, *a]'), [1, [1], 2, [1], 2]);
  assert.deepEqual(read('[&a { x: 1, y: 1 }, { y: 2, <<: *a }, { "<<": 3 }]'), [
    { x: 1, y: 1 },
    { x: 1, y: 2 },
    { '<<': 3 },
  ]);
});

test('a wide mapping takes no longer than a list of its size', () => {
  const cpuOf = (text: string): number => {
    const start = process.cpuUsage();
    read(text);
    return process.cpuUsage(start).user;
  };
  const list = cpuOf(lines(8000, (n) => `- p${n}: 1`));
  assert.ok(cpuOf(lines(8000, (n) => `p${n}: 1`)) < 3 * list);
});

test('what would be endless or huge is refused with its line', () => {
  const doubling = lines(30, (n) => `- &a${n + 1} [*a${n}, *a${n}]`);
  assert.match(errorOf(`- &a0 ${'x'.repeat(20_000)}\n${doubling}`), /line 10, .*exceeds 16 MiB/);
  for (const text of [
    '&a [*a]',
    '&a { <<: *a }',
    '['.repeat(40) + ']'.repeat(40),
    '['.repeat(1e6),
  ]) {
    assert.match(errorOf(text), /line 1, .*more than 32 levels/);
  }
  assert.match(errorOf('a: 1\n---\nb: 1'), /line 2, .*a second document/);
  assert.match(errorOf('%YAML 1.1\n---\n!!omap [a: 1]'), /line 3, .*its tag/);
});

test('no error quotes a secret, whatever it begins with or contains', () => {
  const specials = [...'*&!|>@`%"\'[]{},?:-', '!!', '"\\q', '"\\x', '|2', '!<', '? '];
  const secrets = specials.flatMap((one) => [`${one}hush`, `hush${one}hush`, `a: ${one}hush`]);
  for (const secret of secrets) {
    for (const text of [`id: a\nsecret: ${secret}\n`, `{ id: a,\n  secret: ${secret} }\n`]) {
      const error = errorOf(text);
      if (error.startsWith('no error')) continue;
      assert.match(error, /^f\.yaml is not valid at line [123], column \d+: /);
      assert.doesNotMatch(error, /hush/);
    }
  }
  assert.match(errorOf('{ secret: hush,hush }'), /column 16: a name has no value/);
});

test('the texts of a condition stay as they are typed, and numbers elsewhere are numbers', () => {
  const typed = ['007', '1.10', '1e3', '0x1F', '0o7', '+1', '.inf', 'True', '12345678901234567890'];
  const condition = `{ StringEquals: { a: *v, b: 7, 08: true }, NumericEquals: { a: 1e3 } }`;
  assert.deepEqual(read(`bytes: 1e3\nv: { Condition: 01 }\n`), {
    bytes: 1000,
    v: { Condition: 1 },
  });
  const { Condition } = read(`v: &v [${typed}]\nCondition: ${condition}`) as { Condition: object };
  assert.deepEqual(Condition, {
    StringEquals: { a: typed, b: 7, '08': true },
    NumericEquals: { a: 1000 },
  });
});
