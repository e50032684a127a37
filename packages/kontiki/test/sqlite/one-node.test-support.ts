import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { freePorts, temporaryFolder } from '#src/cli/cli.test-support.js';
import { NULL_LOGGER } from '#src/common/logger.js';
import { connect, groupIdOf, startNode } from '#src/index.js';

export const GROUP = groupIdOf('demoRaftGroup123').uuid;
/** SQL for the numbers `i` from 1 to a parameter. */
export const SERIES = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)';
export const SETTINGS = {
  'raft.server.rpc.timeout.min': '1s',
  'raft.server.rpc.timeout.max': '2s',
};

export const databaseIn = (dir: string): string =>
  join(dir, GROUP, 'sm/durable-state/state.sqlite');

/** A group of one in this process. `start` may be called again after `stop`. */
export async function oneNode(t: TestContext) {
  let stop = async (): Promise<unknown> => undefined;
  t.after(() => stop());
  const dir = await temporaryFolder(t);
  const peers = `n0:127.0.0.1:${(await freePorts(1))[0]}`;
  const start = async (definition, more = {}) => {
    const options = { id: 'n0', peers, dir, options: SETTINGS, logger: NULL_LOGGER, ...more };
    const node = await startNode(definition, options);
    const client = await connect(definition, peers, {
      connectTimeoutMs: 60_000,
      options: { 'raft.client.rpc.request.timeout': '60s' },
    });
    stop = () => client.close().then(() => node.close());
    return { ...client, node };
  };
  return { dir, peers, file: databaseIn(dir), start, stop: () => stop() };
}
