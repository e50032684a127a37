import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import {
  NO_CERTIFICATE,
  type RpcStatus,
  type ServerCall,
  type ServerStream,
  StatusCode,
  type StreamListener,
} from '../../rpc/transport.js';
import { nodeRuntime } from '../../runtime/index.js';
import { NamePatterns } from '../shared/name-patterns.js';
import { AccessControl, type Authorize } from './access-control.js';

const ANY = new NamePatterns(['*']);

/** Returns the call's status code, or 'served'. */
function resultOf(authorize: Authorize): StatusCode | 'served' | undefined {
  let result: StatusCode | 'served' | undefined;
  const access = new AccessControl({
    serverId: 'n0',
    config: { access: { peer: ANY, client: ANY, administrator: ANY } },
    certified: new Set(),
    authorize,
    logger: NULL_LOGGER,
    clock: nodeRuntime().clock,
  });
  const serve = () => {
    result = 'served';
  };
  const { unary } = access.guard('client', { unary: { '/a/b': serve } });
  const call = {
    peer: { remoteAddress: 'test:1', ...NO_CERTIFICATE },
    fail: ({ code }: { code: StatusCode }) => {
      result = code;
    },
  };
  unary?.['/a/b']?.(call as unknown as ServerCall);
  return result;
}

test('an open stream is rechecked when the access rules change', () => {
  const config = { access: { peer: ANY, client: ANY, administrator: ANY } };
  const access = new AccessControl({
    serverId: 'n0',
    config,
    certified: new Set(),
    authorize: undefined,
    logger: NULL_LOGGER,
    clock: nodeRuntime().clock,
  });
  const heard: string[] = [];
  const served: StreamListener = {
    onMessage: (message) => heard.push(String(message[0])),
    onEnd: ({ code }) => heard.push(`end ${code}`),
  };
  const { streams } = access.guard('client', { streams: { '/a/b': () => served } });
  const certificateNames = ['app'];
  const stream = {
    peer: { remoteAddress: 'test:1', ...NO_CERTIFICATE, certificateNames },
    end: ({ code }: RpcStatus) => heard.push(`ended ${code}`),
  };
  const listener = streams?.['/a/b']?.(stream as unknown as ServerStream);
  listener?.onMessage(Uint8Array.of(1));
  config.access = { ...config.access, client: new NamePatterns(['app']) };
  listener?.onMessage(Uint8Array.of(2));
  config.access = { ...config.access, client: new NamePatterns(['other']) };
  listener?.onMessage(Uint8Array.of(3));
  listener?.onMessage(Uint8Array.of(4));
  const denied = StatusCode.PERMISSION_DENIED;
  assert.deepEqual(heard, ['1', '2', `end ${denied}`, `ended ${denied}`]);
});

test('authorize admits a caller only by returning true', () => {
  assert.equal(
    resultOf(() => true),
    'served',
  );
  // Values that untyped programs may return. A promise does not count as approval.
  for (const returned of [false, undefined, 1, Promise.resolve(false)]) {
    assert.equal(resultOf((() => returned) as unknown as Authorize), StatusCode.PERMISSION_DENIED);
  }
  const thrower = () => {
    throw new Error('the directory of users is away');
  };
  assert.equal(resultOf(thrower), StatusCode.PERMISSION_DENIED);
});
