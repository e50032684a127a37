import assert from 'node:assert/strict';
import { test } from 'node:test';
import { constants, nodeHttp2 } from './http2.js';

test('the HTTP/2 constants have the values of Node', () => {
  for (const name of Object.keys(constants) as (keyof typeof constants)[]) {
    assert.equal(constants[name], nodeHttp2().constants[name], name);
  }
});
