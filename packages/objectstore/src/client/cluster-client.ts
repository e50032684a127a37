import type { Logger, RaftProperties, Timer, TlsOptions } from 'kontiki';
import { formatAddress, parseAddress } from '../model/address.js';
import { messageOf, StoreError } from '../model/errors.js';
import type { GroupApi } from '../rpc/api/group-api.js';
import { type ClusterDescription, describeNode } from '../rpc/api/node-api.js';
import type { OmApi, OmClock } from '../rpc/api/om-api.js';
import type { OmDelivery, OmKeys } from '../rpc/api/protection-api.js';
import type { ScmApi } from '../rpc/api/scm-api.js';
import type { OmSite } from '../rpc/api/site-api.js';
import type { Connections } from '../rpc/control/connections.js';
import { LeaderClient } from '../rpc/control/leader-client.js';
import { onBehalfOf, type Requester } from '../rpc/control/requester.js';
import type { ServiceClient } from '../rpc/control/service.js';
import { type BlockClientOptions, createBlockClient } from '../rpc/datanode/index.js';
import type { OmSignIn } from '../rpc/om/sign-ins.js';
import type { StoreRuntime } from '../rpc/transport.js';
import type { DataAccess, SmallReads } from './data/data-access.js';
import { DataReader } from './data/data-reader.js';
import { DataWriter } from './data/data-writer.js';
import type { LocalDisks } from './data/placed-reads.js';
import { BucketDefaults } from './keys/bucket-defaults.js';
import { UploadCiphers } from './keys/protection.js';
import type { TransferSettings } from './settings.js';

export interface ClusterClientOptions {
  readonly cluster: ClusterDescription;
  readonly connections: Connections;
  readonly tls: TlsOptions | undefined;
  readonly settings: TransferSettings;
  readonly raft?: RaftProperties | undefined;
  readonly timeoutMs?: number | undefined;
  readonly localNodeId?: string | undefined;
  readonly localDisks?: LocalDisks | undefined;
  readonly localReads?: BlockClientOptions['localReads'];
  readonly localPieces?: BlockClientOptions['localPieces'];
  readonly localWrites?: BlockClientOptions['localWrites'];
  readonly runtime: StoreRuntime;
  readonly logger: Logger;
  /** Called every ten seconds with the addresses of a service's members. */
  readonly onMembers?: (service: 'om' | 'scm', addresses: readonly string[]) => void;
}

const MEMBERS_EVERY_MS = 10_000;

type Service<Api> = ServiceClient<Api> & Pick<LeaderClient<Api>, 'members' | 'learn'>;

/** A `ClusterClient` for code that does not own it. */
export type Cluster = Omit<ClusterClient, 'close'>;

/** The same clients, but those of the OM and the SCM give up once the requester has left. */
export function clusterOnBehalfOf(requester: Requester, cluster: Cluster): Cluster {
  const bound = <Api>(service: Service<Api>): Service<Api> => ({
    ...onBehalfOf(requester, service),
    members: service.members,
    learn: (addresses) => service.learn(addresses),
  });
  return { ...cluster, om: bound(cluster.om), scm: bound(cluster.scm) };
}

/** The clients of all services of one cluster. The gateways and `ObjectStore` are built on it. */
export class ClusterClient {
  readonly clusterId: string;
  readonly runtime: StoreRuntime;
  readonly connections: Pick<Connections, 'send'>;
  readonly om: Service<OmApi & OmClock & OmKeys & OmDelivery & OmSignIn & OmSite & GroupApi>;
  readonly scm: Service<ScmApi & GroupApi>;
  readonly blocks: ReturnType<typeof createBlockClient>;
  readonly data: DataAccess & SmallReads;
  readonly bucketDefaults: BucketDefaults;
  readonly ciphers: UploadCiphers;
  readonly #reader: DataReader;
  readonly #writer: DataWriter;
  readonly #closed = new AbortController();
  #timer: Timer | undefined;

  constructor(options: ClusterClientOptions) {
    const { cluster, connections, tls, runtime, logger, timeoutMs, raft } = options;
    const { localReads, localPieces, localWrites } = options;
    const local = { localReads, localPieces, localWrites };
    const common = { clusterId: cluster.id, connections, runtime, timeoutMs };
    this.clusterId = cluster.id;
    this.runtime = runtime;
    this.connections = connections;
    this.om = new LeaderClient({ ...common, service: 'om', members: cluster.om });
    this.scm = new LeaderClient({ ...common, service: 'scm', members: cluster.scm });
    this.bucketDefaults = new BucketDefaults(this.om, runtime.clock);
    this.ciphers = new UploadCiphers(this.om, runtime, this.bucketDefaults);
    this.blocks = createBlockClient({ tls, runtime, logger, ...local, ...(raft && { raft }) });
    const deps = { ...options, om: this.om, scm: this.scm, blocks: this.blocks };
    const reader = new DataReader(deps);
    const writer = new DataWriter(deps);
    this.#reader = reader;
    this.#writer = writer;
    this.data = {
      write: (source, writeOptions) => writer.write(source, writeOptions),
      discard: (data) => writer.discard(data),
      read: (blocks, readOptions) => reader.read(blocks, readOptions),
      readSmall: (blocks, signal) => reader.readSmall(blocks, signal),
    };
    this.#followMembers(options);
  }

  /** The connections stay open: they belong to the caller. */
  async close(): Promise<void> {
    this.#closed.abort();
    this.#timer?.cancel();
    await this.#writer.close();
    await this.#reader.close();
    await this.blocks.close();
  }

  /** A client outlives the members that it started with. */
  #followMembers(options: ClusterClientOptions): void {
    const { runtime, logger, onMembers } = options;
    const call = { signal: this.#closed.signal, timeoutMs: MEMBERS_EVERY_MS / 2 };
    const ask = async (service: 'om' | 'scm'): Promise<void> => {
      const client: Service<GroupApi> = this[service];
      try {
        const { members } = await client.call('getMembers', {}, call);
        const addresses = members.map(({ address }) => address);
        client.learn(addresses);
        onMembers?.(service, addresses);
      } catch (error) {
        logger.log('debug', `the members of the ${service} are unknown: ${messageOf(error)}`);
      }
    };
    const refresh = (): void => {
      this.#followMembers(options);
      void Promise.all([ask('om'), ask('scm')]);
    };
    this.#timer = runtime.timers.schedule(MEMBERS_EVERY_MS, refresh, true);
  }
}

/** Asks all the nodes at once, and returns the first reply that names a cluster. */
export async function discoverCluster(
  connections: Pick<Connections, 'send'>,
  addresses: readonly string[],
  options: { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
): Promise<ClusterDescription> {
  const targets = addresses.map((address) => formatAddress(parseAddress(address)));
  try {
    return await Promise.any(
      targets.map(async (address) => {
        const { cluster } = await describeNode(connections, address, options);
        if (cluster !== undefined) return cluster;
        throw new StoreError('Unavailable', `${address} still waits for its peers`);
      }),
    );
  } catch (error) {
    options.signal?.throwIfAborted();
    const failures = error instanceof AggregateError ? error.errors : [error];
    throw new StoreError(
      'Unavailable',
      `no object store answers (${failures.map(messageOf).join('; ')}). Check that a node ` +
        'runs, that this is its cluster address and not its S3 endpoint, and the TLS options. ' +
        'A node that waits for its drives answers only at /readyz, and names them in its log',
      { cause: failures[0] },
    );
  }
}
