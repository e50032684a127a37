/**
 * A server process of the groups benchmark. Its parent controls it through messages, and it
 * exits when the parent does.
 */
import { randomUUID } from 'node:crypto';
import {
  ClientId,
  createConsoleLogger,
  createGroup,
  createPeer,
  type Division,
  GrpcTransport,
  nodeRuntime,
  RaftGroupId,
  RaftServer,
  ReplicationLevel,
} from 'kontiki';
import EchoMachine from '../machines/echo.js';
import { CountingTransport } from './counting-transport.js';
import type { Request, ServerSetup, ServerStatus } from './messages.js';

/**
 * Grows the young generation to its full size, about 32 MB. Otherwise only the servers with groups
 * would have done so, and that memory would be attributed to the groups.
 */
function fillYoungGeneration(): void {
  const kept: number[][] = [];
  for (let i = 0; i < 100_000; i++) kept[i % 10_000] = new Array<number>(100).fill(i);
}

function hasAppliedAll({ appliedIndex, logInfo }: Division): boolean {
  return appliedIndex === logInfo.lastEntry?.index;
}

class GroupsServer {
  readonly #server: RaftServer;
  readonly #groupIds: readonly RaftGroupId[];
  readonly #transport = new CountingTransport(new GrpcTransport({ runtime: nodeRuntime() }));
  readonly #clientId = ClientId.parse(randomUUID());
  #lastCallId = 0;
  /** Groups that accepted a write from this server, as their leader. */
  readonly #written = new Set<string>();
  #lastRejection: Error | undefined;

  constructor(setup: ServerSetup) {
    this.#groupIds = setup.groupUuids.map((uuid) => RaftGroupId.parse(uuid));
    const peers = Object.entries(setup.peers).map(([id, address]) => createPeer({ id, address }));
    const { port } = new URL(`tcp://${setup.peers[setup.id]}`);
    this.#server = RaftServer.create({
      id: setup.id,
      groups: this.#groupIds.map((groupId) => createGroup(groupId, peers)),
      stateMachineRegistry: () => new EchoMachine(),
      options: {
        'raft.grpc.server.host': '127.0.0.1',
        'raft.grpc.server.port': Number(port),
        'raft.server.storage.dir': setup.storageDirectory,
        ...setup.properties,
      },
      transport: this.#transport,
      logger: createConsoleLogger({ level: 'warn' }),
      ...(setup.tls === undefined ? {} : { tls: { default: setup.tls } }),
    });
  }

  start(): Promise<void> {
    return this.#server.start();
  }

  stop(): Promise<void> {
    return this.#server.close();
  }

  async handle(request: Request): Promise<ServerStatus> {
    if (request === 'collect') {
      fillYoungGeneration();
      for (let i = 0; i < 3; i++) globalThis.gc?.();
    } else if (request === 'write') {
      await Promise.all(this.#divisions().map((division) => this.#write(division)));
    }
    const divisions = this.#divisions();
    const { heapUsed, external } =
      request === 'collect' ? process.memoryUsage() : { heapUsed: 0, external: 0 };
    const count = (holds: (division: Division) => boolean) => divisions.filter(holds).length;
    return {
      leads: count((division) => division.isLeaderReady),
      led: count((division) => division.leaderId !== undefined),
      applied: request === 'status' ? 0 : count(hasAppliedAll),
      written: [...this.#written],
      lastRejection: this.#lastRejection?.message,
      appendsSent: this.#transport.messagesSent,
      appendStreams: this.#transport.openStreams,
      heapBytes: heapUsed + external,
    };
  }

  #divisions(): Division[] {
    return this.#groupIds.map((groupId) => this.#server.getDivision(groupId));
  }

  async #write({ groupId, isLeaderReady }: Division): Promise<void> {
    if (!isLeaderReady || this.#written.has(groupId.uuid)) return;
    const reply = await this.#server.submit({
      clientId: this.#clientId,
      serverId: this.#server.id,
      groupId,
      callId: ++this.#lastCallId,
      toLeader: true,
      repliedCallIds: [],
      timeoutMs: 0,
      message: new Uint8Array(128),
      type: { kind: 'write', replication: ReplicationLevel.MAJORITY },
      slidingWindowEntry: undefined,
      routingTable: undefined,
      spanContext: undefined,
    });
    if (reply.success) this.#written.add(groupId.uuid);
    else if (reply.exception !== undefined) this.#lastRejection = reply.exception;
  }
}

let server: GroupsServer | undefined;

async function onMessage(message: ServerSetup | Request | 'stop'): Promise<void> {
  if (typeof message === 'object') {
    server = new GroupsServer(message);
    await server.start();
    process.send?.('ready');
  } else if (message === 'stop') {
    await server?.stop();
    process.disconnect?.();
  } else {
    process.send?.(await server?.handle(message));
  }
}

process.on('message', (message: ServerSetup | Request | 'stop') => {
  onMessage(message).catch((error: unknown) => {
    console.error(error);
    process.exit(1);
  });
});
// After a graceful stop the process exits by itself. This timer is for when the parent dies.
process.once('disconnect', () => setTimeout(() => process.exit(3), 10_000).unref());
