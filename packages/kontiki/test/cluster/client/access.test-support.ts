/** Groups with mutual TLS, for authorization tests. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RaftClient } from '#src/client/index.js';
import { createGroup, type RaftGroup } from '#src/protocol/group.js';
import { RaftGroupId } from '#src/protocol/ids.js';
import { createPeer } from '#src/protocol/peer.js';
import type { CertificateUsage } from '#src/runtime/certificates.js';
import { RaftServer } from '#src/server/raft-server.js';
import type { RaftServerOptions } from '#src/server/raft-server-options.js';
import { createTlsIssuer } from '#src/testing/certificates.js';
import { findFreePorts } from '#src/testing/process/index.js';
import { RecordingStateMachine } from '#src/testing/recording-state-machine.js';

export const issue = createTlsIssuer();

/** Registers cleanup functions. */
export interface Cleanups {
  after(cleanup: () => Promise<unknown>): void;
}

/** Servers of one group with mutual TLS; the certificate of each has its id as common name. */
export async function startServers(
  t: Cleanups,
  count: number,
  optionsOf: (id: string) => Partial<RaftServerOptions>,
): Promise<{ readonly group: RaftGroup; readonly servers: readonly RaftServer[] }> {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-access-'));
  const ports = await findFreePorts(count);
  const peers = ports.map((port, i) => createPeer({ id: `n${i}`, address: `127.0.0.1:${port}` }));
  const group = createGroup(RaftGroupId.parse('accessRulesGroup'), peers);
  const servers = peers.map(({ id }) => {
    const { options, ...others } = optionsOf(id);
    return RaftServer.create({
      id,
      group,
      stateMachine: new RecordingStateMachine(),
      tls: { default: issue(id) },
      options: { 'raft.server.storage.dir': [join(folder, id)], ...options },
      ...others,
    });
  });
  // In this order: a server must not lose its files while it runs.
  t.after(async () => {
    await Promise.all(servers.map((server) => server.close()));
    await rm(folder, { recursive: true, force: true });
  });
  await Promise.all(servers.map((server) => server.start()));
  return { group, servers };
}

export function clientOf(
  t: Cleanups,
  group: RaftGroup,
  name: string,
  usages?: readonly CertificateUsage[],
): RaftClient {
  const client = RaftClient.create({ group, tls: { default: issue(name, usages) } });
  t.after(() => client.close());
  return client;
}
