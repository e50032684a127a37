import { createHash } from 'node:crypto';
import {
  type AdminOperation,
  ClientId,
  createGroup,
  createPeer,
  type Division,
  type RaftClientReply,
  type RaftConfiguration,
  RaftGroupId,
  type RaftPeer,
  RaftServer,
  ReplicationLevel,
  type RequestType,
  type StateMachine,
} from 'kontiki';
import { addressOf, nodeAddressOf } from '../model/address.js';
import type { NodeRef } from '../model/blocks.js';
import { messageOf, type StoreError } from '../model/errors.js';
import { redirect } from '../rpc/control/control-protocol.js';
import { raftPropertiesOf } from '../rpc/raft-settings.js';
import type { RoleContext } from '../rpc/role.js';
import type { Roster } from './roster.js';

const WRITE: RequestType = { kind: 'write', replication: ReplicationLevel.MAJORITY };
const READ: RequestType = {
  kind: 'read',
  preferNonLinearizable: false,
  readAfterWriteConsistent: false,
  dummy: false,
};
const NOTHING = new Uint8Array(0);

const DEFAULTS: Readonly<Record<string, string>> = {
  'raft.server.log.appender.buffer.byte-limit': '33MB',
  'raft.server.log.write.buffer.size': '34MB',
  'raft.server.log.segment.size.max': '1MB',
  'raft.server.log.preallocated.size': '512KB',
  'raft.server.log.purge.upto.snapshot.index': 'true',
  'raft.server.log.purge.preservation.log.num': '2000',
  'raft.server.snapshot.auto.trigger.threshold': '5000',
  // Listeners are promoted in pairs, and only when they have the whole log.
  'raft.server.leaderelection.member.majority-add': 'true',
  // Retries are recognised by the database, not by Raft's retry cache.
  'raft.server.retrycache.expirytime': '100ms',
};

/** A sole founder need not wait. If others have joined since, pre-vote protects their leader. */
const ALONE: Readonly<Record<string, string>> = {
  'raft.server.rpc.first-election.timeout.min': '1ms',
  'raft.server.rpc.first-election.timeout.max': '2ms',
};

export function groupIdOf(name: 'om' | 'scm', clusterId: string): RaftGroupId {
  const digest = createHash('sha256').update(`${name}/${clusterId}`).digest();
  return RaftGroupId.of(digest.subarray(0, 16));
}

/** This node's member of the Raft group of the OM or the SCM, called in process. */
export class RaftMember {
  readonly server: RaftServer;
  readonly groupId: RaftGroupId;
  readonly #name: 'om' | 'scm';
  readonly #clientId: ClientId;
  #roster: readonly [RaftConfiguration, Roster] | undefined;
  #lastCallId = 0;
  #barrier: Promise<void> = Promise.resolve();
  #nextBarrier: Promise<void> | undefined;

  /** `founders` is empty for a member that waits to be added. */
  constructor(
    name: 'om' | 'scm',
    context: RoleContext,
    founders: readonly NodeRef[],
    stateMachine: StateMachine,
  ) {
    const { node, clusterId, directory, tls, runtime, fileSystem, logger } = context;
    this.#name = name;
    this.#clientId = ClientId.of(runtime.random.bytes(16));
    this.groupId = groupIdOf(name, clusterId);
    const defaults = founders.length === 1 ? { ...DEFAULTS, ...ALONE } : DEFAULTS;
    const properties = raftPropertiesOf(context, `${name}Raft`, defaults);
    if (properties.getRaw('raft.server.storage.dir') === undefined) {
      properties.set('raft.server.storage.dir', [`${directory}/raft`]);
    }
    const peers = founders.map((founder) => this.#peerOf(founder));
    this.server = RaftServer.create({
      id: node.id,
      group: createGroup(this.groupId, peers),
      stateMachine,
      properties,
      runtime,
      fileSystem,
      logger,
      ...(runtime.transport && { transport: runtime.transport }),
      ...(tls === undefined ? {} : { tls: { default: tls } }),
    });
  }

  get division(): Division | undefined {
    return this.server.findDivision(this.groupId);
  }

  get members(): readonly NodeRef[] {
    return (this.division?.group.peers ?? []).map(this.#refOf);
  }

  /** Those of the latest configuration; during a change, the new ones. */
  get roster(): Roster {
    const configuration = this.division?.configuration;
    if (configuration === undefined) return { voters: this.members, listeners: [] };
    if (this.#roster?.[0] !== configuration) {
      const { voters, listeners } = configuration.cur;
      const refsOf = (peers: readonly RaftPeer[]): NodeRef[] => peers.map(this.#refOf);
      this.#roster = [configuration, { voters: refsOf(voters), listeners: refsOf(listeners) }];
    }
    return this.#roster[1];
  }

  /** Resolves when this member has applied the entry. */
  async write(message: Uint8Array): Promise<void> {
    await this.#submit(WRITE, message);
  }

  /**
   * Resolves when this member has applied every write that finished before the call. Callers that
   * arrive during one round share the next.
   */
  barrier(): Promise<void> {
    const start = (): Promise<void> => {
      this.#nextBarrier = undefined;
      this.#barrier = this.#submit(READ, NOTHING).then(() => undefined);
      return this.#barrier;
    };
    this.#nextBarrier ??= this.#barrier.then(start, start);
    return this.#nextBarrier;
  }

  /** Replaces the members, provided that they are still `current`. */
  async setRoster(current: Roster, next: Roster): Promise<void> {
    const peersOf = (members: readonly NodeRef[]): RaftPeer[] =>
      members.map((member) => this.#peerOf(member));
    const operation: AdminOperation = {
      kind: 'setConfiguration',
      mode: 'COMPARE_AND_SET',
      peers: peersOf(next.voters),
      currentPeers: peersOf(current.voters),
      listeners: peersOf(next.listeners),
      currentListeners: peersOf(current.listeners),
    };
    await this.#checked(() => this.server.submitAdmin({ ...this.#header(), operation }));
  }

  /** The error that sends a caller to the leader. */
  notLeader(why = `this node is not the leader of the ${this.#name.toUpperCase()}`): StoreError {
    const { members } = this;
    const leaderId = this.division?.leaderId;
    const addresses = members.map(({ address }) => address);
    return redirect(why, addresses, members.find(({ id }) => id === leaderId)?.address);
  }

  readonly #refOf = ({ id, address }: RaftPeer): NodeRef => ({
    id,
    address: nodeAddressOf(address, `${this.#name}Raft`),
  });

  #peerOf({ id, address }: NodeRef): RaftPeer {
    return createPeer({ id, address: addressOf(address, `${this.#name}Raft`) });
  }

  #header() {
    return {
      clientId: this.#clientId,
      serverId: this.server.id,
      groupId: this.groupId,
      callId: ++this.#lastCallId,
      toLeader: true,
      timeoutMs: 0,
    };
  }

  #submit(type: RequestType, message: Uint8Array): Promise<RaftClientReply> {
    return this.#checked(() =>
      this.server.submit({
        // Spelled out, because a spread with further fields is slow.
        clientId: this.#clientId,
        serverId: this.server.id,
        groupId: this.groupId,
        callId: ++this.#lastCallId,
        toLeader: true,
        timeoutMs: 0,
        type,
        message,
        repliedCallIds: [],
        slidingWindowEntry: undefined,
        routingTable: undefined,
        spanContext: undefined,
        // A retry has new ids. The database recognizes it by the request id in its command.
        isNeverRetried: true,
      }),
    );
  }

  /** Whatever Raft refuses or leaves unknown may be retried, since commands are idempotent. */
  async #checked(submit: () => Promise<RaftClientReply>): Promise<RaftClientReply> {
    try {
      const reply = await submit();
      if (reply.exception !== undefined) throw reply.exception;
      return reply;
    } catch (error) {
      throw this.notLeader(messageOf(error));
    }
  }
}
