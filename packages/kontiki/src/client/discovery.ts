import {
  AccessDeniedException,
  GroupMismatchException,
  NotLeaderException,
  RaftException,
  RaftIOException,
} from '../protocol/exceptions.js';
import { createGroup } from '../protocol/group.js';
import type { RaftGroupId, RaftPeerId } from '../protocol/ids.js';
import { clientAddressOf, type RaftPeer } from '../protocol/peer.js';
import { ReplicationLevel } from '../protocol/requests.js';
import { NO_RETRY } from '../protocol/retry/simple-policies.js';
import { RpcStatusError } from '../rpc/ratis/client/status-error.js';
import { StatusCode } from '../rpc/transport.js';
import { DEFAULT_GROUP_NAME, groupIdOf } from '../runtime/group-name.js';
import type { RaftClientOptions } from './client-options.js';
import { RaftClient } from './raft-client.js';
import { isOwnAddress, type Seed } from './seeds.js';

/** A group as one of its members describes it. */
export interface FoundGroup {
  readonly groupId: RaftGroupId;
  readonly peers: readonly RaftPeer[];
  readonly leaderId: RaftPeerId | undefined;
}

/** Listing groups is an admin call, which may need another certificate or another port. */
function isAdminOnly(error: unknown): boolean {
  if (error instanceof AccessDeniedException) return true;
  const cause = error instanceof Error ? error.cause : undefined;
  return cause instanceof RpcStatusError && cause.status.code === StatusCode.UNIMPLEMENTED;
}

/** Asks one server for its group and the group's members. */
export class Discovery {
  readonly address: string;
  /** Why the latest attempt failed. */
  error: Error | undefined;
  /** Whether the server gave an answer that another attempt would not change. */
  isHopeless = false;
  readonly #seed: RaftPeer;
  readonly #wanted: RaftGroupId | undefined;
  readonly #connection: Omit<RaftClientOptions, 'group'>;
  #client: RaftClient | undefined;
  #isClosed = false;
  #found: FoundGroup | undefined;

  constructor(
    seed: RaftPeer,
    wanted: RaftGroupId | undefined,
    connection: Omit<RaftClientOptions, 'group'>,
  ) {
    this.address = clientAddressOf(seed);
    this.#seed = seed;
    this.#wanted = wanted;
    this.#connection = connection;
  }

  /** Makes one attempt; undefined if it fails. Rejects if the client's options are invalid. */
  async ask(): Promise<FoundGroup | undefined> {
    try {
      this.#found = await this.#membersOf(this.#wanted ?? (await this.#onlyGroup()));
      return this.#found;
    } catch (error) {
      if (!(error instanceof RaftException)) throw error;
      if (this.#isClosed) return undefined;
      this.error = this.#explained(error);
      if (error instanceof AccessDeniedException) this.isHopeless = true;
      return undefined;
    }
  }

  /** Whether the first attempt may yet show which member of `group` is at this address. */
  isAwaited(group: FoundGroup): boolean {
    if (this.#found !== undefined || this.error !== undefined) return false;
    return !group.peers.some((member) => isOwnAddress(this.#seed, member));
  }

  /** This address as a way to `group`; undefined if it leads elsewhere. */
  seedOf({ groupId, peers }: FoundGroup): Seed | undefined {
    if (this.isHopeless || this.#found?.groupId.equals(groupId) === false) return undefined;
    const peer = this.#seed;
    const member =
      peers.find(({ id }) => id === this.#client?.replierId) ??
      peers.find((one) => isOwnAddress(peer, one)) ??
      peers.find(({ id }) => id === peer.id);
    return { peer, member };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#client?.close();
  }

  #explained(error: RaftException): Error {
    const mayBeTls = this.#connection.tls === undefined && /speak HTTP\/2/.test(error.message);
    if (!mayBeTls) return error;
    const text = `${error.message} (if it is a TLS port, the option "tls" is missing)`;
    return new RaftIOException(text, { cause: error });
  }

  #clientOf(groupId: RaftGroupId): RaftClient {
    const old = this.#client;
    // A closed client rejects each call, which ends the attempt.
    if (old !== undefined && (this.#isClosed || old.groupId.equals(groupId))) return old;
    void old?.close();
    const group = createGroup(groupId, [this.#seed]);
    this.#client = RaftClient.create({ ...this.#connection, group, retryPolicy: NO_RETRY });
    return this.#client;
  }

  /** The server's groups; undefined if it does not tell this client. */
  async #groups(): Promise<readonly RaftGroupId[] | undefined> {
    const client = this.#client ?? this.#clientOf(groupIdOf(DEFAULT_GROUP_NAME));
    try {
      return (await client.groupManagement(this.#seed.id).list()).groupIds;
    } catch (error) {
      if (isAdminOnly(error)) return undefined;
      throw error;
    }
  }

  async #onlyGroup(): Promise<RaftGroupId> {
    const groups = await this.#groups();
    const [first, second] = groups ?? [groupIdOf(DEFAULT_GROUP_NAME)];
    if (first === undefined) throw new GroupMismatchException('it serves no group');
    if (second === undefined) return first;
    this.isHopeless = true;
    throw new GroupMismatchException(
      `it serves several groups, so name one with the option "group": ${listOf(groups ?? [])}`,
    );
  }

  /** Any client may watch index 0. The leader's reply lists the members, as does a refusal. */
  async #membersOf(groupId: RaftGroupId): Promise<FoundGroup> {
    try {
      const reply = await this.#clientOf(groupId).async().watch(0, ReplicationLevel.MAJORITY);
      const members = reply.commitInfos.map(({ server }) => server);
      return { groupId, peers: this.#withSeed(members, reply.serverId), leaderId: reply.serverId };
    } catch (error) {
      if (error instanceof GroupMismatchException) throw await this.#otherGroup(groupId, error);
      if (!(error instanceof NotLeaderException) || error.peers.length === 0) throw error;
      const leaderId = error.peers.find(({ id }) => id === error.suggestedLeader?.id)?.id;
      return { groupId, peers: error.peers, leaderId };
    }
  }

  /** A server that echoes the id of the request is not among the members that it lists. */
  #withSeed(members: readonly RaftPeer[], id: RaftPeerId): RaftPeer[] {
    const self = members.find((member) => member.id === id) ?? { ...this.#seed, id };
    return [self, ...members.filter((member) => member.id !== id)];
  }

  async #otherGroup(groupId: RaftGroupId, cause: Error): Promise<RaftException> {
    const groups = await this.#groups();
    this.isHopeless = groups?.length !== 0;
    const text =
      groups === undefined && this.#wanted === undefined
        ? 'it does not list its groups to this client, so name one with the option "group"'
        : `it does not serve group ${groupId.uuid}`;
    const others = groups === undefined || groups.length === 0 ? '' : `, only ${listOf(groups)}`;
    return new GroupMismatchException(text + others, { cause });
  }
}

const LISTED_MAX = 10;

function listOf(groups: readonly RaftGroupId[]): string {
  const ids = groups.slice(0, LISTED_MAX).map(({ uuid }) => uuid);
  return ids.join(', ') + (groups.length > LISTED_MAX ? ', ...' : '');
}
