import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Logger } from '#src/common/logger.js';
import { loadVectors } from '#src/proto/vectors.test-support.js';
import { createGroup } from '#src/protocol/group.js';
import { ClientId, RaftGroupId } from '#src/protocol/ids.js';
import { createPeer } from '#src/protocol/peer.js';
import { ReplicationLevel } from '#src/protocol/requests.js';
import { TEST_LIMITS } from '#src/rpc/conformance/harness.test-support.js';
import { MemoryNetwork, MemoryTransport } from '#src/rpc/memory/index.js';
import { adminPath, Paths } from '#src/rpc/ratis/server/method-paths.js';
import {
  type ClientStream,
  type RpcChannel,
  type RpcStatus,
  StatusCode,
} from '#src/rpc/transport.js';
import { nodeRuntime } from '#src/runtime/index.js';
import { RaftServer } from '#src/server/raft-server.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';
import type { FuzzTarget } from '../target.test-support.js';

/** The group and server ids that the recorded messages use. */
const ATTACKED = RaftGroupId.parse('02511d47-d67c-49a3-9011-abb3109a44c1');
const OTHER = RaftGroupId.parse('the other group!');
const SELF = 's2';
const SEPARATOR = bytes('\u0000>>');
/** How long to wait for a call; reads and watches may legitimately wait forever. */
const REPLY_TIMEOUT_MS = 100;
/** The server is replaced after this many inputs, which discards added groups and similar state. */
const INPUTS_A_SERVER = 400;

/** The method for each message type, selected by the first byte of a message. */
const METHODS = [
  { path: Paths.appendEntries, type: 'AppendEntriesRequestProto', isStream: true },
  { path: Paths.installSnapshot, type: 'InstallSnapshotRequestProto', isStream: true },
  { path: Paths.requestVote, type: 'RequestVoteRequestProto', isStream: false },
  { path: Paths.readIndex, type: 'ReadIndexRequestProto', isStream: false },
  { path: Paths.startLeaderElection, type: 'StartLeaderElectionRequestProto', isStream: false },
  { path: Paths.ordered, type: 'RaftClientRequestProto', isStream: true },
  { path: Paths.unordered, type: 'RaftClientRequestProto', isStream: true },
  ...(
    [
      ['setConfiguration', 'SetConfigurationRequestProto'],
      ['transferLeadership', 'TransferLeadershipRequestProto'],
      ['groupManagement', 'GroupManagementRequestProto'],
      ['snapshotManagement', 'SnapshotManagementRequestProto'],
      ['leaderElectionManagement', 'LeaderElectionManagementRequestProto'],
      ['groupInfo', 'GroupInfoRequestProto'],
    ] as const
  ).map(([method, type]) => ({ path: adminPath(method), type, isStream: false })),
] as const;

function recorded(): Uint8Array[] {
  return METHODS.flatMap(({ type }, i) =>
    loadVectors(type).map((vector) => Uint8Array.from([i, ...vector.bytes])),
  );
}

function split(input: Uint8Array): Uint8Array[] {
  const buffer = Buffer.from(input);
  const parts: Uint8Array[] = [];
  for (let at = 0; at < buffer.length; ) {
    const found = buffer.indexOf(SEPARATOR, at);
    const end = found < 0 ? buffer.length : found;
    parts.push(input.slice(at, end));
    at = end + SEPARATOR.length;
  }
  return parts;
}

/** Accepts any snapshot. */
class RestoringMachine extends RecordingStateMachine {
  protected override restore(content: Uint8Array): void {
    this.applied.splice(0, this.applied.length, text(content));
  }
}

/** A server with two groups, one of which receives input from hostile peers and clients. */
class AttackedServer {
  readonly #directory = mkdtempSync(join(tmpdir(), 'kontiki-fuzz-'));
  readonly #network = new MemoryNetwork();
  readonly #server: RaftServer;
  readonly #channel: RpcChannel;
  readonly #machines = new Map<string, RecordingStateMachine>();
  #errors: unknown[] = [];
  #written: string[] = [];

  constructor() {
    const transport = new MemoryTransport({ runtime: nodeRuntime(), network: this.#network });
    const peerOf = (id: string) => createPeer({ id, address: `${id}:1` });
    const logger: Logger = {
      isEnabled: (level) => level === 'error',
      log: (level, message, fields) => {
        if (level === 'error') this.#errors.push(fields?.['error'] ?? message);
      },
    };
    this.#server = RaftServer.create({
      id: SELF,
      groups: [
        createGroup(ATTACKED, ['s1', 's2', 's3'].map(peerOf)),
        createGroup(OTHER, [peerOf(SELF)]),
      ],
      stateMachineRegistry: (groupId) => this.#machineOf(groupId),
      transport,
      logger,
      options: {
        'raft.grpc.server.host': SELF,
        'raft.grpc.server.port': 1,
        'raft.server.storage.dir': [this.#directory],
        'raft.server.rpc.first-election.timeout.min': 1,
        'raft.server.rpc.first-election.timeout.max': 2,
      },
    });
    this.#channel = transport.createChannel(`${SELF}:1`, { tls: undefined, limits: TEST_LIMITS });
  }

  start(): Promise<void> {
    return this.#server.start();
  }

  async close(): Promise<void> {
    this.#channel.close(0);
    await this.#server.close();
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async attack(input: Uint8Array): Promise<void> {
    const streams = new Map<string, ClientStream>();
    const ends: Promise<unknown>[] = [];
    for (const message of split(input)) {
      const { path, isStream } = METHODS[(message[0] ?? 0) % METHODS.length] ?? METHODS[0];
      if (isStream) this.#stream(path, streams, ends).send(message.subarray(1));
      else ends.push(this.#call(path, message.subarray(1)));
    }
    for (const stream of streams.values()) stream.halfClose();
    await Promise.all(ends);
    await this.#check();
  }

  #machineOf(groupId: RaftGroupId): RecordingStateMachine {
    const machine = new RestoringMachine();
    this.#machines.set(groupId.uuid, machine);
    return machine;
  }

  #call(path: string, message: Uint8Array): Promise<unknown> {
    return new Promise((resolve) => {
      this.#channel.call(path, message, { timeoutMs: REPLY_TIMEOUT_MS }, (status) => {
        this.#hear(status);
        resolve(status);
      });
    });
  }

  #stream(path: string, open: Map<string, ClientStream>, ends: Promise<unknown>[]): ClientStream {
    const present = open.get(path);
    if (present !== undefined) return present;
    let onEnd: (status: unknown) => void = () => undefined;
    ends.push(
      new Promise((resolve) => {
        onEnd = resolve;
      }),
    );
    const listener = {
      onMessage: () => undefined,
      onEnd: (status: RpcStatus) => {
        this.#hear(status);
        onEnd(status);
      },
    };
    const stream = this.#channel.openStream(path, listener, { timeoutMs: REPLY_TIMEOUT_MS });
    open.set(path, stream);
    return stream;
  }

  /** A rejection must name its exception (spec: wire-grpc 4.3). */
  #hear({ code, message, metadata }: RpcStatus): void {
    if (code !== StatusCode.INTERNAL || metadata['exception-type'] !== undefined) return;
    this.#errors.push(new Error(`refused without an exception: ${message}`));
  }

  /**
   * The other group must still serve and have all writes, and the fuzzed one must not have failed.
   */
  async #check(): Promise<void> {
    const failure = this.#server.findDivision(ATTACKED)?.failure;
    if (failure !== undefined) throw new Error('the attacked group closed', { cause: failure });
    const value = String(this.#written.length);
    const reply = await this.#server.submit({
      clientId: ClientId.of(new Uint8Array(16).fill(1)),
      serverId: SELF,
      groupId: OTHER,
      callId: this.#written.length + 1,
      toLeader: true,
      repliedCallIds: [],
      timeoutMs: 0,
      message: bytes(value),
      type: { kind: 'write', replication: ReplicationLevel.MAJORITY },
      slidingWindowEntry: undefined,
      routingTable: undefined,
      spanContext: undefined,
    });
    if (reply.success) this.#written.push(value);
    else assert.equal(this.#written.length, 0, `the other group refuses: ${reply.exception}`);
    assert.deepEqual(this.#machines.get(OTHER.uuid)?.applied, this.#written);
    assert.equal(text(reply.message), reply.success ? String(this.#written.length) : '');
    const [error] = this.#errors.splice(0);
    if (error !== undefined) throw new Error('an error was logged', { cause: error });
  }
}

let server: AttackedServer | undefined;
let inputs = 0;

const SERVER: FuzzTarget = {
  name: 'server',
  seeds: recorded(),
  words: [SEPARATOR, ...recorded().filter((_, i) => i % 8 === 0)],
  run: async (input) => {
    if (inputs++ % INPUTS_A_SERVER === 0) {
      await server?.close();
      server = new AttackedServer();
      await server.start();
    }
    await server?.attack(input);
  },
  close: async () => {
    await server?.close();
    server = undefined;
    inputs = 0;
  },
};

export const SERVER_TARGETS: readonly FuzzTarget[] = [SERVER];
