import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseShellOptions, type ShellOption } from './shell-options.js';

const OPTIONS: readonly ShellOption[] = [
  { name: 'peers', description: 'the peers', required: true },
  { name: 'address', description: 'an address', required: true },
  { name: 'timeout', description: 'a timeout' },
];

const CHOICE: readonly ShellOption[] = [
  { name: 'serverAddress', description: 'the server address', long: true, choice: 'server' },
  { name: 'peerId', description: 'the peer id', long: true, choice: 'server' },
];

const parse = (...words: string[]) => parseShellOptions(OPTIONS, words);
const choose = (...words: string[]) => parseShellOptions(CHOICE, words);

describe("options of Ratis' shell (spec: shell 2.3)", () => {
  it('take one dash or two, and may use an equals sign', () => {
    for (const words of [
      ['-peers', 'a:1', '-address', 'b:2'],
      ['--peers', 'a:1', '--address=b:2'],
      ['-peers=a:1', 'a word that is ignored', '-address', 'b:2'],
    ]) {
      const args = parse(...words);
      assert.equal(args.require('peers'), 'a:1');
      assert.equal(args.get('address'), 'b:2');
      assert.equal(args.get('timeout'), undefined);
    }
  });

  it('use the first value when repeated, and keep all values', () => {
    const args = parse('-peers', 'a', '-peers', 'b', '-address', 'c');
    assert.equal(args.get('peers'), 'a');
    assert.deepEqual(args.all('peers'), ['a', 'b']);
  });

  it('take a negative number as a value', () => {
    assert.equal(parse('-peers', 'a', '-address', 'b', '-timeout', '-1').get('timeout'), '-1');
  });

  it('may be abbreviated where Ratis has them as long options', () => {
    assert.equal(choose('--server', 's:1').get('serverAddress'), 's:1');
    assert.equal(choose('-p', 'n1').get('peerId'), 'n1');
    assert.throws(() => parse('-peer', 'a'), { message: 'Unrecognized option: -peer' });
  });

  for (const [words, message] of [
    [[], 'Missing required options: peers, address'],
    [['-peers', 'a'], 'Missing required option: address'],
    [['-peers'], 'Missing argument for option: peers'],
    [['-peers', '-address', 'a'], 'Missing argument for option: peers'],
    [['-verbose'], 'Unrecognized option: -verbose'],
  ] as const) {
    it(`refuse ${JSON.stringify(words)}`, () => {
      assert.throws(() => parse(...words), { message });
    });
  }

  it('refuse a choice that is not made, or made twice', () => {
    const options = '--serverAddress the server address, --peerId the peer id';
    assert.throws(() => choose(), { message: `Missing required option: [${options}]` });
    assert.throws(() => choose('-peerId', 'n0', '-serverAddress', 's:1'), {
      message:
        "The option 'serverAddress' was specified but an option from this group has already " +
        "been selected: 'peerId'",
    });
  });
});
