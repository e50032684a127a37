import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { describe, it } from 'node:test';
import { ConnectionError } from '../grpc/errors.js';
import { packError, unpackError } from './packed-errors.js';

const travel = (error: Error) => unpackError(structuredClone(packError(error)));

describe('errors that cross threads', () => {
  it('keep class, code, message and cause', () => {
    const cause = new ConnectionError('inner');
    const error = travel(new ConnectionError('a:1: lost', { cause }));
    assert.ok(error instanceof ConnectionError);
    assert.equal(error.code, 'KONTIKI_CONNECTION');
    assert.equal(error.message, 'a:1: lost');
    assert.ok(error.cause instanceof ConnectionError);
    assert.equal(error.cause.message, 'inner');
  });

  it('keep the fields of a system error', async () => {
    const original = await new Promise<Error>((resolve) => {
      connect({ port: 1, host: '127.0.0.1' }).once('error', resolve);
    });
    const error = travel(original) as NodeJS.ErrnoException;
    assert.equal(error.code, 'ECONNREFUSED');
    assert.equal(error.syscall, 'connect');
    assert.equal(error.errno, (original as NodeJS.ErrnoException).errno);
  });

  it('may have a circular cause', () => {
    const error = new Error('round');
    error.cause = error;
    assert.equal((travel(error).cause as Error).message, 'round');
  });
});
