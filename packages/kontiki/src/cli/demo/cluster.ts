import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { COUNTER_GROUP_ID } from '../../examples/counter/index.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { parsePeer } from '../../protocol/peer-syntax.js';
import type { TlsOptions } from '../../rpc/transport.js';
import { createCertificateAuthority } from '../../runtime/certificates.js';
import { join } from '../../storage/paths.js';
import { findFreePorts, RestartableServer } from '../../testing/process/index.js';
import { DEMO_GROUP_ID } from '../machines.js';

const SERVER_NAMES = ['n0', 'n1', 'n2'];
const HOST = '127.0.0.1';
const COMMAND = fileURLToPath(new URL('../run.js', import.meta.url));
const READY_TIMEOUT_MS = 60_000;
/** Longer election timeouts, so that a busy machine does not trigger elections. */
const SETTINGS = ['raft.server.rpc.timeout.min=500ms', 'raft.server.rpc.timeout.max=1000ms'];

/** Three servers on this machine. */
export interface Cluster {
  readonly peers: readonly RaftPeer[];
  /** `n0:127.0.0.1:1234,...` */
  readonly peersText: string;
  readonly servers: readonly RestartableServer[];
  /** The TLS options of a client. */
  readonly tls: TlsOptions;
  /** The same options as command-line arguments. */
  readonly tlsArguments: readonly string[];
  storageOf(id: string): string;
}

/** Writes a CA certificate into a folder, and a certificate signed by it for each name. */
function writeCertificates(directory: string, names: readonly string[]): void {
  const authority = createCertificateAuthority('kontiki demo');
  writeFileSync(join(directory, 'ca.pem'), authority.certificatePem);
  for (const name of names) {
    const issued = authority.issue({
      commonName: name,
      dnsNames: ['localhost', name],
      ipAddresses: [HOST],
    });
    writeFileSync(join(directory, `${name}.pem`), issued.certificatePem);
    writeFileSync(join(directory, `${name}.key`), issued.keyPem, { mode: 0o600 });
  }
}

function tlsArgumentsOf(directory: string, name: string): string[] {
  return [
    ...['--tls-ca', join(directory, 'ca.pem')],
    ...['--tls-cert', join(directory, `${name}.pem`)],
    ...['--tls-key', join(directory, `${name}.key`)],
  ];
}

/** Lays out a cluster below a folder; its servers are not started yet. */
export async function createCluster(
  directory: string,
  readPem: (file: string) => string,
  detached: boolean,
): Promise<Cluster> {
  writeCertificates(directory, [...SERVER_NAMES, 'client']);
  const ports = await findFreePorts(SERVER_NAMES.length);
  const peersText = SERVER_NAMES.map((name, i) => `${name}:${HOST}:${ports[i]}`).join(',');
  const storageOf = (id: string) => join(directory, id);
  const servers = SERVER_NAMES.map(
    (id) =>
      new RestartableServer({
        id,
        arguments: [
          ...[COMMAND, 'server'],
          ...['--id', id, '--peers', peersText, '--storage', storageOf(id)],
          ...['--raftGroup', COUNTER_GROUP_ID.uuid, '--stateMachine', 'counter'],
          ...['--raftGroup', DEMO_GROUP_ID.uuid, '--stateMachine', 'filestore'],
          ...SETTINGS.flatMap((setting) => ['-D', setting]),
          ...tlsArgumentsOf(directory, id),
        ],
        readyTimeoutMs: READY_TIMEOUT_MS,
        logPath: join(directory, `${id}.log`),
        detached,
      }),
  );
  return {
    peers: peersText.split(',').map(parsePeer),
    peersText,
    servers,
    storageOf,
    tlsArguments: tlsArgumentsOf(directory, 'client'),
    tls: {
      trustCertificates: readPem(join(directory, 'ca.pem')),
      certificateChain: readPem(join(directory, 'client.pem')),
      privateKey: readPem(join(directory, 'client.key')),
      mutual: true,
    },
  };
}
