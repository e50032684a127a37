import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'esbuild';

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

for (const [format, file] of [
  ['esm', 'main.mjs'],
  ['cjs', 'main.cjs'],
] as const) {
  test(`a bundle (${format}) refuses fixed threads, and says how to get them`, async (t) => {
    const folder = await mkdtemp(join(tmpdir(), 'kontiki-threads-'));
    t.after(() => rm(folder, { recursive: true }));
    const contents = `
      import { createGroup, createPeer, RaftClient, RaftGroupId } from './index.js';
      const peer = createPeer({ id: 'n0', address: '127.0.0.1:1' });
      const group = createGroup(RaftGroupId.parse('bundledTestGroup'), [peer]);
      RaftClient.create({ group, options: { 'raft.grpc.client.worker-group.size': 1 } });`;
    const resolveDir = fileURLToPath(new URL('../..', import.meta.url));
    const outfile = join(folder, file);
    const options = { bundle: true, platform: 'node', logLevel: 'silent' } as const;
    await build({ ...options, stdin: { contents, resolveDir }, format, outfile });
    await assert.rejects(
      promisify(execFile)(process.execPath, [outfile]),
      /ConfigurationError: raft\.grpc\.client\.worker-group\.size .*out of the bundle/,
    );
  });
}
