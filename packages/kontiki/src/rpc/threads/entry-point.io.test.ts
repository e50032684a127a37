import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

const LIBRARY = JSON.stringify(new URL('../../index.js', import.meta.url).href);

/** Valid as a script and as a module. */
const PROGRAM = `
import(${LIBRARY}).then(async ({ RaftServer }) => {
  const options = {
    'raft.server.storage.dir': [process.argv[1]],
    'raft.grpc.server.host': '127.0.0.1',
    'raft.grpc.server.worker-group.size': 1,
    'raft.datastream.type': 'NETTY',
    'raft.netty.dataStream.host': '127.0.0.1',
    'raft.netty.dataStream.server.worker-group.size': 1,
  };
  const server = RaftServer.create({ id: 'n0', stateMachineRegistry: () => undefined, options });
  await server.start();
  await server.close();
  console.log('served');
});`;

for (const [where, options, NODE_OPTIONS] of [
  ['on the command line', ['--input-type=module', '--max-old-space-size=512'], ''],
  ['in NODE_OPTIONS', [], '--input-type=commonjs'],
] as const) {
  test(`threads start with --input-type ${where}`, async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'kontiki-threads-'));
    t.after(() => rm(folder, { recursive: true }));
    const args = [...options, '--eval', PROGRAM, folder];
    const env = { ...process.env, NODE_OPTIONS };
    assert.equal((await promisify(execFile)(process.execPath, args, { env })).stdout, 'served\n');
  });
}
