import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CliError } from '../cli-error.js';
import { peersOfAddresses } from './shell-peers.js';

test('a server address needs a port, and brackets for IPv6', () => {
  const read = (text: string) => peersOfAddresses(text).map(({ id, address }) => [id, address]);
  assert.deepEqual(read('127.0.0.1:6000'), [['127.0.0.1_6000', '127.0.0.1:6000']]);
  assert.deepEqual(read('[::1]:6000,[::2]:6001'), [
    ['::1_6000', '[::1]:6000'],
    ['::2_6001', '[::2]:6001'],
  ]);
  for (const text of ['127.0.0.1', 'http://127.0.0.1:6000', '::1', 'localhost:']) {
    assert.throws(() => read(text), CliError, text);
  }
});
