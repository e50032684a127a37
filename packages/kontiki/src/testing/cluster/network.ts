import { InvalidArgumentError } from '../../common/errors.js';
import type { Runtime } from '../../common/runtime.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { createPeer, type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import { MemoryStreamNetwork } from '../../rpc/datastream/memory-transport.js';
import type { DataStreamTransport } from '../../rpc/datastream/types.js';
import { GrpcTransport } from '../../rpc/grpc/index.js';
import { MemoryNetwork, MemoryTransport } from '../../rpc/memory/index.js';
import { LazyNettyTransport } from '../../rpc/netty/lazy-transport.js';
import type { RpcTransport, TlsOptions } from '../../rpc/transport.js';
import { createTlsIssuer } from '../certificates.js';
import { DisturbedTransport } from '../faults/faulty-transport.js';
import { Links } from '../faults/links.js';
import { findFreePorts } from '../process/free-ports.js';
import type { MiniClusterOptions } from './options.js';

const MEMORY_PORT_MIN = 1;
/** Far from the ports that servers move to. */
const MEMORY_STREAM_PORT = 60_000;

type Rpc = NonNullable<MiniClusterOptions['rpc']>;

function defaultRpc(): Rpc {
  const name = process.env['KONTIKI_TEST_RPC'] || 'memory';
  if (name === 'memory' || name === 'grpc' || name === 'netty') return name;
  throw new InvalidArgumentError(`KONTIKI_TEST_RPC must be memory, grpc or netty, not ${name}`);
}

/** The addresses of a cluster, and the transports of its servers and clients. */
export class ClusterNetwork {
  readonly links: Links;
  readonly #options: MiniClusterOptions;
  readonly #rpc: Rpc;
  readonly #runtime: Runtime;
  readonly #memory = new MemoryNetwork();
  readonly #streams = new MemoryStreamNetwork();
  readonly #issue: ((commonName: string) => TlsOptions) | undefined;
  #moves = 0;

  constructor(options: MiniClusterOptions, runtime: Runtime) {
    this.#options = options;
    this.#rpc = options.rpc ?? defaultRpc();
    this.#runtime = runtime;
    this.links = new Links(runtime);
    this.#issue = options.tls === true ? createTlsIssuer() : undefined;
  }

  /** Creates peers with ids starting at `n<first>`. */
  async createPeers(first: number, count: number, listeners = 0): Promise<RaftPeer[]> {
    const ids = Array.from({ length: count }, (_, i) => `n${first + i}`);
    const ports = this.#options.dataStreams
      ? [MEMORY_PORT_MIN, MEMORY_STREAM_PORT]
      : [MEMORY_PORT_MIN];
    const addresses =
      this.#rpc !== 'memory'
        ? (await findFreePorts(count * ports.length)).map((port) => `127.0.0.1:${port}`)
        : ports.flatMap((port) => ids.map((id) => `${id}:${port}`));
    return ids.map((id, i) => {
      const address = addresses[i] ?? '';
      this.links.setName(address, id);
      const dataStreamAddress = addresses[count + i] ?? '';
      this.links.setName(dataStreamAddress, id);
      const priority = this.#options.priority?.(id) ?? 0;
      const isListener = i >= count - listeners;
      const role = isListener ? { startupRole: RaftPeerRole.LISTENER } : {};
      return createPeer({ id, address, dataStreamAddress, priority, ...role });
    });
  }

  /** Creates an address that the server has not used before. */
  async createAddress(id: RaftPeerId): Promise<string> {
    const [port] =
      this.#rpc !== 'memory' ? await findFreePorts(1) : [MEMORY_PORT_MIN + ++this.#moves];
    const address = `${this.#rpc !== 'memory' ? '127.0.0.1' : id}:${port}`;
    this.links.setName(address, id);
    return address;
  }

  /** Creates a separate transport for a server or client; link filters refer to it by `name`. */
  transport(name: string): RpcTransport {
    const inner = this.#createTransport();
    const dataStreams = this.#rpc === 'memory' ? this.#streamsOf(name) : undefined;
    return Object.assign(new DisturbedTransport(name, inner, this.links), { dataStreams });
  }

  #createTransport(): RpcTransport {
    const runtime = this.#runtime;
    switch (this.#rpc) {
      case 'memory':
        return new MemoryTransport({ runtime, network: this.#memory });
      case 'grpc':
        return this.#options.transport ?? new GrpcTransport({ runtime });
      case 'netty':
        return new LazyNettyTransport({ runtime });
    }
  }

  #streamsOf(from: string): DataStreamTransport {
    return this.#streams.transport(this.#runtime, (address) => ({
      carry: (_direction, arrive) => this.links.later(arrive),
      isCut: () => this.links.isCut({ kind: 'other', from, to: this.links.nameOf(address) }),
    }));
  }

  /** Undefined without TLS. */
  tlsOf(name: string): TlsOptions | undefined {
    return this.#issue?.(name);
  }
}
