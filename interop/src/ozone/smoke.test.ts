import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { BLOCK_BYTES, GRPC, MIB, OFS, sharedLab } from './lab.js';

describe("a short run of Ozone's clients against three nodes", () => {
  const shared = sharedLab(3);

  it('writes and reads a key of two blocks', async () => {
    const lab = shared();
    await lab.ok('sh', 'volume', 'create', '/vol');
    await lab.ok('sh', 'bucket', 'create', '/vol/files');
    const { path, bytes } = lab.file(BLOCK_BYTES + MIB + 1);
    await lab.ok('sh', 'key', 'put', '/vol/files/two/blocks', path);
    await lab.expectKey('/vol/files', 'two/blocks', bytes);
  });

  it('streams a key, with gRPC to the OM', async () => {
    const lab = shared();
    const { path, bytes } = lab.file(5 * MIB + 1);
    await lab.ok('sh', '-D', GRPC, 'key', 'put', '--stream', '/vol/files/streamed', path);
    await lab.expectKey('/vol/files', 'streamed', bytes, '-D', GRPC);
  });

  it('moves a directory on ofs://, and reads what our client wrote', async () => {
    const lab = shared();
    await lab.store.put('/vol/files', 'ours/hello', 'hello');
    await lab.ok('fs', '-mv', `${OFS}/vol/files/ours`, `${OFS}/vol/files/two`);
    assert.equal(await lab.ok('fs', '-cat', `${OFS}/vol/files/two/ours/hello`), 'hello');
  });

  it('takes a snapshot, and is refused the jobs of its differences by name', async () => {
    await shared().ok('sh', 'snapshot', 'create', '/vol/files', 'first');
    const output = await shared().fails('sh', 'snapshot', 'listDiff', '/vol/files');
    assert.match(output, /^NOT_SUPPORTED_OPERATION .*the command ListSnapshotDiffJobs/);
  });

  it("goes on when the OM's leader is killed", async () => {
    const lab = shared();
    await (await lab.omLeader()).kill();
    await lab.ok('sh', 'key', 'rename', '/vol/files', 'two/ours/hello', 'renamed');
    await lab.expectKey('/vol/files', 'renamed', Buffer.from('hello'));
  });
});
