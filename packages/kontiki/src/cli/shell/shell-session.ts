import { setTimeout as sleep } from 'node:timers/promises';
import { RaftClient } from '../../client/index.js';
import { escaped, printable } from '../../common/printable.js';
import type { RaftProperties } from '../../config/raft-properties.js';
import { TimeDuration } from '../../config/time-duration.js';
import { RaftException, SetConfigurationException } from '../../protocol/exceptions.js';
import { createGroup, type RaftGroup } from '../../protocol/group.js';
import { RaftGroupId } from '../../protocol/ids.js';
import { peerText, type RaftPeer } from '../../protocol/peer.js';
import type { GroupInfoReply } from '../../protocol/requests.js';
import { ExponentialBackoffRetry } from '../../protocol/retry/exponential-backoff.js';
import { nodeRuntime } from '../../runtime/index.js';
import { createConsoleLogger } from '../../runtime/node-logger.js';
import { CliError, lineOf } from '../cli-error.js';
import { loadConfiguration } from '../configuration.js';
import type { ShellContext } from './shell-command.js';
import { infoOfLeader } from './shell-leader.js';
import type { ShellArguments } from './shell-options.js';
import { peersOfAddresses } from './shell-peers.js';

/** Defaults that `-D` may override (spec: shell 1.1). */
const DEFAULTS = { 'raft.client.rpc.request.timeout': '15s' };
const BASE_SLEEP_MS = 1_000;
const MAX_SLEEP_MS = 100_000;
const ATTEMPTS = 10;
/** How long to wait for new members to start, and the polling interval. */
const START_TIMEOUT_MS = 10_000;
const START_CHECK_MS = 100;
/** How Ratis and Kontiki servers report that the configuration is not the expected one. */
const CHANGED = /is different than the request|not those that the request expects/;

/** An error as text, with its Java class name. */
export function javaTextOf(thrown: unknown): string {
  return thrown instanceof RaftException
    ? `${thrown.javaClass}: ${thrown.wireMessage}`
    : lineOf(thrown);
}

/** The group that a command targets, one server's info on it, and a client (spec: shell 2.4). */
export class ShellSession implements AsyncDisposable {
  readonly client: RaftClient;
  readonly group: RaftGroup;
  /** From the first server that replied, or from the leader if the command needs that. */
  readonly info: GroupInfoReply;
  readonly #context: ShellContext;
  readonly #properties: RaftProperties;

  private constructor(
    context: ShellContext,
    properties: RaftProperties,
    client: RaftClient,
    info: GroupInfoReply,
  ) {
    this.#context = context;
    this.#properties = properties;
    this.client = client;
    this.group = info.group;
    this.info = info;
  }

  /** Throws CliError if no server replies or the group is ambiguous. */
  static async open(
    context: ShellContext,
    args: ShellArguments,
    isForLeader = false,
  ): Promise<ShellSession> {
    const logger = createConsoleLogger({ level: 'error', stream: context.io.err });
    const properties = loadConfiguration(context.generic, DEFAULTS, context.io, logger);
    const peers = peersOfAddresses(args.require('peers'));
    if (peers.length === 0) throw new CliError('there are no peers');
    const given = args.get('groupid') ?? '';
    const known = given === '' ? undefined : RaftGroupId.parse(given);
    const someId = known ?? RaftGroupId.of(nodeRuntime().random.bytes(16));
    await using asking = openClient(context, properties, createGroup(someId, peers));
    const groupId = known ?? (await findGroup(context, asking, peers));
    const first = await findInfo(context, asking, peers, groupId);
    const ask = async (peer: RaftPeer) => {
      await using client = openClient(context, properties, createGroup(groupId, [peer]));
      return await client.groupManagement(peer.id).info(groupId);
    };
    const info = isForLeader ? await infoOfLeader(first, ask) : first;
    const client = openClient(context, properties, info.group);
    return new ShellSession(context, properties, client, info);
  }

  print(text: string): void {
    this.#context.io.out.write(printable(text));
  }

  printLine(text: string): void {
    this.printBlock(printable(text));
  }

  /** Several lines, in which the caller has escaped users' text. */
  printBlock(text: string): void {
    this.#context.io.out.write(`${text}\n`);
  }

  /** The voters; all peers if the server does not report its configuration. */
  get voters(): readonly RaftPeer[] {
    return this.info.conf?.cur.voters ?? this.group.peers;
  }

  get listeners(): readonly RaftPeer[] {
    return this.info.conf?.cur.listeners ?? [];
  }

  /**
   * Changes the members or their priorities. Throws CliError if the configuration has changed since
   * it was read. The change is unconditional on servers that do not report their configuration.
   */
  async setMembers(servers: readonly RaftPeer[], listeners = this.listeners): Promise<void> {
    const { conf } = this.info;
    const members = { servers, listeners };
    try {
      await this.client.admin().setConfiguration(
        conf === undefined
          ? members
          : {
              ...members,
              mode: 'COMPARE_AND_SET',
              currentServers: this.voters,
              currentListeners: this.listeners,
            },
      );
    } catch (error) {
      if (!(error instanceof SetConfigurationException && CHANGED.test(error.message))) throw error;
      const text = 'the members have changed since they were read: look at them, and try again';
      throw new CliError(text, undefined, { cause: error });
    }
  }

  /**
   * Waits until newly started servers reply, because a leader allows new members less time than a
   * process may need to start. After 10 s without a reply, the change is attempted anyway.
   */
  async waitForStart(servers: readonly RaftPeer[]): Promise<void> {
    const group = createGroup(this.group.groupId, servers);
    await using client = openClient(this.#context, this.#properties, group);
    const signal = AbortSignal.timeout(START_TIMEOUT_MS);
    const replies = async (server: RaftPeer): Promise<boolean> => {
      try {
        await client.groupManagement(server.id).list({ signal });
        return true;
      } catch {
        return false;
      }
    };
    const started = async (server: RaftPeer) => {
      if (await replies(server)) return;
      this.#context.io.err.write(escaped`Waiting for ${peerText(server)} to answer\n`);
      do await sleep(START_CHECK_MS);
      while (!signal.aborted && !(await replies(server)));
    };
    await Promise.all(servers.map(started));
  }

  /** The member with this address. */
  peerAt(address: string): RaftPeer | undefined {
    return this.group.peers.find((peer) => peer.address === address);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.client.close();
  }
}

function openClient(
  context: ShellContext,
  properties: RaftProperties,
  group: RaftGroup,
): RaftClient {
  const { tls } = context.generic;
  return RaftClient.create({
    group,
    properties,
    retryPolicy: new ExponentialBackoffRetry(
      {
        baseSleepTime: TimeDuration.ofMs(BASE_SLEEP_MS),
        maxSleepTime: TimeDuration.ofMs(MAX_SLEEP_MS),
        maxAttempts: ATTEMPTS,
      },
      nodeRuntime().random,
    ),
    ...(tls === undefined ? {} : { tls: { default: tls } }),
  });
}

/** The first successful reply from any of the servers. Failures are written to `err`. */
async function firstReply<T>(
  context: ShellContext,
  peers: readonly RaftPeer[],
  ask: (peer: RaftPeer) => Promise<T>,
): Promise<T | undefined> {
  for (const peer of peers) {
    try {
      return await ask(peer);
    } catch (error) {
      context.io.err.write(escaped`${javaTextOf(error)}\n`);
    }
  }
  return undefined;
}

function listText(items: readonly unknown[]): string {
  return `[${items.join(', ')}]`;
}

/** Prints the text now, and again as the command's error, as Ratis' shell does. */
function failure(context: ShellContext, text: string): CliError {
  context.io.out.write(escaped`${text}\n`);
  return new CliError(text);
}

async function findGroup(
  context: ShellContext,
  client: RaftClient,
  peers: readonly RaftPeer[],
): Promise<RaftGroupId> {
  const reply = await firstReply(context, peers, ({ id }) => client.groupManagement(id).list());
  if (reply === undefined) {
    throw failure(context, `Failed to get group ID from ${listText(peers.map(peerText))}`);
  }
  const [only, ...others] = reply.groupIds;
  if (only !== undefined && others.length === 0) return only;
  throw failure(
    context,
    `Unexpected multiple group IDs ${listText(reply.groupIds)}.  In such case, the target group ` +
      'ID must be specified.',
  );
}

async function findInfo(
  context: ShellContext,
  client: RaftClient,
  peers: readonly RaftPeer[],
  groupId: RaftGroupId,
): Promise<GroupInfoReply> {
  const info = await firstReply(context, peers, ({ id }) =>
    client.groupManagement(id).info(groupId),
  );
  if (info !== undefined) return info;
  const from = listText(peers.map(peerText));
  throw failure(context, `Failed to get group info for ${groupId.uuid} from ${from}`);
}
