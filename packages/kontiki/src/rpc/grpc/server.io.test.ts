import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { findFreePorts } from '../../testing/process/index.js';
import { TEST_LIMITS } from '../conformance/harness.test-support.js';
import { GrpcTransport } from './transport.js';

test('a server that is closed while it begins to listen leaves no port open', async () => {
  const [port = 0] = await findFreePorts(1);
  const server = new GrpcTransport().createServer({
    ...{ host: '127.0.0.1', port, tls: undefined, limits: TEST_LIMITS },
  });
  const listening = server.listen();
  await Promise.all([server.close(0), listening]);
  const socket = connect(port, '127.0.0.1');
  const [error] = (await once(socket, 'error')) as [NodeJS.ErrnoException];
  assert.equal(error.code, 'ECONNREFUSED');
});

test('a server that accepts again after each burst collects no listeners', async () => {
  const server = new GrpcTransport().createServer({
    ...{ host: '127.0.0.1', port: 0, tls: undefined, limits: TEST_LIMITS },
  });
  const warnings: string[] = [];
  const onWarning = ({ name }: Error) => warnings.push(name);
  process.on('warning', onWarning);
  try {
    for (let burst = 0; burst < 12; burst++) {
      await server.listen();
      server.stopAccepting();
    }
  } finally {
    await server.close(0);
    process.off('warning', onWarning);
  }
  assert.ok(!warnings.includes('MaxListenersExceededWarning'));
});
