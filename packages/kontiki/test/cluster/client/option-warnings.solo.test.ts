import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createGroup, groupIdOf, parsePeers, RaftClient } from '#src/index.js';

test('a released method warns once about an option that it ignores', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => undefined);
  const group = createGroup(groupIdOf('unused'), parsePeers('n0:127.0.0.1:1'));
  const client = RaftClient.create({ group, loger: console } as never);
  await client.close();
  const { signal } = new AbortController();
  for (const options of [{ signal }, { timeoutMs: 1 }, { timeoutMs: 2 }, signal, { serverId: 1 }]) {
    await assert.rejects(client.io().sendReadOnly('', options as never), /is closed/);
  }
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[0]),
    [
      'RaftClient.create: unknown option "loger"; did you mean "logger"?',
      'io().sendReadOnly: unknown option "timeoutMs"; there are: signal, serverId',
      'io().sendReadOnly: pass an AbortSignal as { signal }',
      'io().sendReadOnly: option "serverId" must be a string, not a number',
    ],
  );
});

test('the warning about an option of a data stream suggests only public options', async (t) => {
  const warn = t.mock.method(process, 'emitWarning', () => undefined);
  const group = createGroup(groupIdOf('unused'), parsePeers('n0:127.0.0.1:1'));
  const client = RaftClient.create({ group });
  await client.close();
  const output = client.dataStream().stream('', { sendsAhead: true, other: 1 } as never);
  await assert.rejects(output.close(), /closed/);
  const known = 'routingTable, primary, sync, commit, packetBytes, signal';
  assert.deepEqual(
    warn.mock.calls.map((call) => call.arguments[0]),
    [`dataStream().stream: unknown option "other"; there are: ${known}`],
  );
});
