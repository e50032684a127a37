import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient } from '../client/index.js';
import { createGroup } from '../protocol/group.js';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer } from '../protocol/peer.js';
import { StoreClient, StoreStateMachine } from '../recipes/index.js';
import { RaftServer } from '../server/index.js';
import { freePorts, kontiki, temporaryFolder } from './cli.test-support.js';
import { writeVerbatim } from './console-io.js';
import { escapingIo } from './escaping-io.js';

const ODD = 'a\x1b[2J\rb\nFORGED';
const SHOWN = String.raw`a\u001b[2J\rb\nFORGED`;

test('only verbatim output can contain terminal control characters', () => {
  let text = '';
  const stream = { write: (content: string | Uint8Array) => (text += content) };
  const { out, err } = escapingIo({ out: stream, err: stream });
  out.write('\x1b1\n');
  err.write('\r2\t');
  writeVerbatim(out, '\x1b3');
  assert.equal(text, '\\u001b1\n\\r2\t\x1b3');
});

test('ids, keys and values are escaped in text, and exact in raw and JSON output', async (t) => {
  const folder = await temporaryFolder(t);
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const group = createGroup(RaftGroupId.parse('demoRaftGroup123'), [
    createPeer({ id: ODD, address }),
  ]);
  const messages: string[] = [];
  await using server = RaftServer.create({
    id: ODD,
    group,
    stateMachine: new StoreStateMachine(),
    logger: { isEnabled: () => true, log: (_level, message) => messages.push(message) },
    options: { 'raft.server.storage.dir': [folder] },
  });
  await server.start();
  await using client = RaftClient.create({ group });
  await new StoreClient(client).put(ODD, ODD);
  const peers = ['--peers', address, '--timeout', '60'];

  assert.equal((await kontiki('kv', 'list', ...peers)).out, `${SHOWN}\t${SHOWN}\n`);
  assert.equal((await kontiki('kv', 'get', ODD, ...peers)).out, `${ODD}\n`);
  assert.equal(JSON.parse((await kontiki('kv', 'list', '--json', ...peers)).out).key, ODD);
  for (const command of [
    ['kv', 'watch', 'a', '--prefix', '--after', '0', '--count', '1', ...peers],
    ['status', ...peers],
    ['doctor', ...peers],
    ['storage', 'dump', folder],
    ['sh', 'group', 'info', '-peers', address],
    ['sh', 'group', 'list', '-peers', address, '-serverAddress', ODD],
    ['config', '--set', '-D', `kontiki.monitoring.host=${ODD}`],
  ]) {
    const { out, err } = await kontiki(...command);
    assert.ok((out + err).includes(SHOWN), `${command[0]}: ${out}${err}`);
    assert.doesNotMatch(out + err, /^FORGED|[^\P{Cc}\n\t]/mu);
  }
  assert.ok(messages.some((message) => message.includes('\\u001b[2J')));
  assert.doesNotMatch(messages.join(''), /\p{Cc}/u);
});
