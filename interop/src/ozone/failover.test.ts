import { describe, it } from 'node:test';
import { eventually } from 'kontiki/testing';
import { GRPC, type Lab, MIB, sharedLab } from './lab.js';

const WAIT_MS = 180_000;

async function openPipelines(lab: Lab) {
  const { storage } = await lab.store.admin.status();
  return storage?.pipelines.filter(({ state }) => state === 'open') ?? [];
}

/** Calls `midway` when a part of the key is on the datanodes, and a part in the client's buffer. */
async function upload(lab: Lab, create: string, key: string, midway: () => Promise<unknown>) {
  const files = [lab.file(6 * MIB), lab.file(MIB), lab.file(18 * MIB)] as const;
  await lab.ok(create, key);
  await lab.ok('write', files[0].path);
  await lab.ok('flush');
  await lab.ok('write', files[1].path);
  await midway();
  await lab.ok('write', files[2].path);
  await lab.ok('close');
  await lab.expectKey('/s3v/keys', key, Buffer.concat(files.map(({ bytes }) => bytes)));
}

describe("Ozone's client when one node of three is killed", () => {
  const shared = sharedLab(3, ['--bucket', 'keys']);
  const restart = async (lab: Lab) => {
    await lab.cluster.nodes.find(({ pid }) => pid === undefined)?.start();
    const isWhole = async () =>
      (await openPipelines(lab)).some(({ members }) => members.length === 3);
    await eventually('a pipeline has three members', isWhole, WAIT_MS);
  };

  it("finishes an upload without the OM's leader, over Hadoop RPC", async () => {
    const lab = shared();
    await lab.ok('use', 's3v', 'keys');
    await upload(lab, 'create', 'first', async () => (await lab.omLeader()).kill());
  });

  it('writes to pipelines of two members', async () => {
    const lab = shared();
    const hasOnlyPairs = async () => {
      const pipelines = await openPipelines(lab);
      return pipelines.length > 0 && pipelines.every(({ members }) => members.length === 2);
    };
    await eventually('all open pipelines have two members', hasOnlyPairs, WAIT_MS);
    for (const create of ['create', 'create-stream']) {
      await upload(lab, create, `pair-${create}`, async () => undefined);
    }
  });

  // Each node is killed once: so is the leader of the block's pipeline, or one of its followers,
  // and the node that the client calls.
  // Not with a stream: that client may wait forever for a datanode that has died.
  for (const index of [0, 1, 2]) {
    it(`finishes an upload without datanode ${index}, over gRPC`, async () => {
      const lab = shared();
      await restart(lab);
      await lab.ok('use', 's3v', 'keys', GRPC);
      await upload(lab, 'create', `without-${index}`, async () => lab.cluster.nodes[index]?.kill());
    });
  }

  it('leaves three good replicas of every block', async () => {
    const lab = shared();
    await restart(lab);
    let report: unknown;
    const isHealthy = async () => {
      const found = await lab.store.admin.fsck({ verify: true });
      report = found;
      return found.isHealthy;
    };
    await eventually(() => `fsck is content: ${JSON.stringify(report)}`, isHealthy, WAIT_MS);
  });
});
