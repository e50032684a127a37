import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { NULL_LOGGER, nodeRuntime, RaftProperties } from 'kontiki';
import { findFreePorts } from 'kontiki/testing';
import { nodeAddressOf } from '../model/address.js';
import { isStoreError } from '../model/errors.js';
import type { GroupMembers } from '../rpc/api/group-api.js';
import { machineFileSystem } from '../rpc/file-system.js';
import type { ServiceRole } from '../rpc/role.js';
import { newBucket, refused } from './fixture.test-support.js';
import { type OmContext, startOm } from './index.js';
import { FakeScm, type LocalOm } from './local-om.test-support.js';

test('a member serves calls, but not its internal commands', {
  timeout: 120_000,
}, async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-om-'));
  const [port] = await findFreePorts(1);
  const node = { id: randomUUID(), address: nodeAddressOf(`127.0.0.1:${port}`, 'omRaft') };
  const scm = new FakeScm();
  const context: OmContext = {
    node,
    clusterId: randomUUID(),
    directory,
    fileSystem: machineFileSystem(),
    bindHost: '127.0.0.1',
    tls: undefined,
    raft: new RaftProperties(),
    runtime: nodeRuntime(),
    logger: NULL_LOGGER,
    onFailure: (error) => assert.fail(error),
    founders: [node],
    connections: { send: () => assert.fail('a lone member calls nobody') },
    scm,
    settings: { deletionGraceMs: 0, maintenanceIntervalMs: 10 },
  };
  let role: ServiceRole | undefined;
  t.after(async () => {
    await role?.close();
    await rm(directory, { recursive: true });
  });
  const pause = () => delay(10, undefined, { signal: t.signal });
  async function call(method: string, args: unknown): Promise<unknown> {
    for (const requestId = randomUUID(); ; await pause()) {
      try {
        return await role?.handle({ service: 'om', method, args, requestId });
      } catch (error) {
        if (!isStoreError(error, 'Unavailable')) throw error;
      }
    }
  }

  await refused(startOm({ ...context, settings: { dayMs: 0 } }), 'InvalidConfiguration');
  role = await startOm(context);
  const bucket = await newBucket({ call: call as LocalOm['call'] });
  await bucket.put('kept');
  assert.deepEqual(((await call('getMembers', {})) as GroupMembers).members, [node]);
  for (const method of ['expireAllocations', 'collectGarbage', 'forgetBlocks', 'applyLifecycle']) {
    await refused(call(method, {}), 'NotSupported');
  }
});
