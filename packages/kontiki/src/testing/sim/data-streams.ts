/**
 * Data streams in a simulation. Clients send some of their writes as streams: the header is the
 * write, and the data is made from it, so that each member's copy can be checked.
 */
import { loadStreamClient } from '../../client/datastream/data-stream-api.js';
import type { RaftClient } from '../../client/index.js';
import type { SeededRandom } from '../../common/seeded-random.js';
import { stateMachineBodyOf } from '../../proto/wire/index.js';
import type { LogEntry, StateMachineBody } from '../../proto/wire/types.js';
import { RaftIOException } from '../../protocol/exceptions.js';
import { ClientId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import { RoutingTable } from '../../protocol/routing-table.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import { loadStreamServer } from '../../server/datastream/data-streams.js';
import type { DataStreamSink, StateMachineStreamApi } from '../../statemachine/stream-api.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { SimDisk } from './disk/sim-disk.js';
import { SimInode } from './disk/sim-inode.js';
import { InvariantViolation } from './invariants/violation.js';

export const STREAM_PORT = 2;

/** Short enough for streams to expire within a run. */
export const STREAM_OPTIONS = {
  'raft.datastream.type': 'NETTY',
  'raft.netty.dataStream.port': STREAM_PORT,
  'raft.client.data-stream.request.timeout': '1s',
  'raft.netty.dataStream.server.channel.inactive.grace-period': '500ms',
  'kontiki.datastream.server.link.timeout': '2s',
} as const;

/** Code cannot be loaded once the simulation keeps the real world out. */
export async function loadDataStreams(): Promise<void> {
  await Promise.all([loadStreamClient(), loadStreamServer()]);
}

function dataOf(header: Uint8Array): Buffer {
  return Buffer.concat([header, header, header]);
}

function pathOf({ clientId, callId }: Pick<StateMachineBody, 'clientId' | 'callId'>): string {
  return `/stream-${ClientId.of(clientId).uuid}-${callId}`;
}

/** Sends a write as a stream, often along a route that leaves members out. */
export async function streamWrite(
  client: RaftClient,
  message: Uint8Array,
  context: { peers: readonly RaftPeer[]; random: SeededRandom; signal: AbortSignal | undefined },
): Promise<RaftClientReply> {
  const { peers, random, signal } = context;
  const route = random.shuffle(peers).slice(random.chance(50) ? 0 : random.below(peers.length));
  const routingTable = random.chance(50) ? RoutingTable.chain(route) : RoutingTable.star(route);
  const output = client.dataStream().stream(message, {
    ...(random.chance(75) && { routingTable }),
    ...(signal && { signal }),
    packetBytes: message.length + 1 + random.below(3 * message.length),
    sync: random.chance(50),
  });
  return (await output.end(dataOf(message)).close()) as RaftClientReply;
}

class MemorySink implements DataStreamSink {
  readonly chunks: Uint8Array[] = [];

  write(data: Uint8Array): void {
    this.chunks.push(new Uint8Array(data));
  }

  sync(): void {}
  close(): void {}
  cleanUp(): void {}
}

/** Keeps a stream in memory until it is linked, which makes the most of each crash. */
class StreamFiles implements StateMachineStreamApi<MemorySink> {
  readonly #fs: VirtualFileSystem;
  readonly #machine: StateMachine;

  constructor(fs: VirtualFileSystem, machine: StateMachine) {
    this.#fs = fs;
    this.#machine = machine;
  }

  stream(_request: RaftClientRequest): MemorySink {
    return new MemorySink();
  }

  async link(sink: MemorySink | undefined, entry: LogEntry): Promise<void> {
    const body = stateMachineBodyOf(entry);
    if (sink === undefined || body === undefined) throw new RaftIOException('nothing to link');
    const path = pathOf(body);
    const file = await this.#fs.open(`${path}.${entry.term}`, 'w');
    try {
      await file.writev(sink.chunks, 0);
      await file.sync();
    } finally {
      await file.close();
    }
    await this.#fs.rename(`${path}.${entry.term}`, path);
    await this.#fs.syncDirectory('/');
  }

  async *read(entry: LogEntry): AsyncGenerator<Uint8Array> {
    const body = stateMachineBodyOf(entry) as StateMachineBody;
    // The workload's snapshots lack the files: one that covers the entry stands for its data.
    const isCovered = entry.index <= (this.#machine.getLatestSnapshot()?.termIndex.index ?? -1);
    yield isCovered ? dataOf(body.logData) : await this.#fs.readFile(pathOf(body));
  }
}

/**
 * Has a state machine take streams, and checks that it applies none whose data would not survive a
 * power failure of its server.
 */
export function takeDataStreams(
  machine: StateMachine,
  fs: VirtualFileSystem,
  disk: SimDisk,
  onViolation: (violation: InvariantViolation) => void,
): void {
  Object.defineProperty(machine, 'streamApi', { value: new StreamFiles(fs, machine) });
  const start = machine.startTransaction.bind(machine);
  machine.startTransaction = (context) => {
    const started = start(context);
    if (context.dataStream !== undefined) context.stateMachineData = undefined;
    return started;
  };
  const apply = machine.applyTransaction.bind(machine);
  machine.applyTransaction = (context) => {
    const { body, logEntry } = context;
    if (body?.type === 1) {
      const file = disk.tree.findDurable(pathOf(body));
      if (!(file instanceof SimInode && dataOf(body.logData).equals(file.durable))) {
        const text = `entry ${logEntry?.index} is applied without a durable copy of its stream`;
        onViolation(new InvariantViolation('data streams', text));
      }
    }
    return apply(context);
  };
}
