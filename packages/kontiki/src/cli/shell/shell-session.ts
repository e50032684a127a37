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

/** Set before `-D` values are, which may override it (spec: shell 1.1). */
const DEFAULTS = { 'raft.client.rpc.request.timeout': '15s' };
const BASE_SLEEP_MS = 1_000;
const MAX_SLEEP_MS = 100_000;
const ATTEMPTS = 10;
/** How long new members may take to start, and between two questions whether they have. */
const START_TIMEOUT_MS = 10_000;
const START_CHECK_MS = 100;
/** How Java and Kontiki servers say that the members are others than the request expects. */
const CHANGED = /is different than the request|not those that the request expects/;

/** What went wrong, with the name that Java has for it. */
export function javaTextOf(thrown: unknown): string {
  return thrown instanceof RaftException
    ? `${thrown.javaClass}: ${thrown.message}`
    : lineOf(thrown);
}

/**
 * The group that a command is about, what one server says of it, and a client (spec: shell 2.4).
 */
export class ShellSession implements AsyncDisposable {
  readonly client: RaftClient;
  readonly group: RaftGroup;
  /** Of the first server that answered, or of the leader for commands that are for it. */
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

  /** Throws CliError when no server can be asked, or the group is not clear. */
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

  /** Members that vote; all of them when the server does not say. */
  get voters(): readonly RaftPeer[] {
    return this.info.conf?.cur.voters ?? this.group.peers;
  }

  get listeners(): readonly RaftPeer[] {
    return this.info.conf?.cur.listeners ?? [];
  }

  /**
   * Gives the group other members, or other priorities. Throws CliError when they are not those any
   * more that were read. Servers that do not tell their configuration know no such condition.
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
   * Waits until servers that were just started answer: a leader gives new members less time than a
   * process may need to begin. One that stays silent is left to the leader after 10 s.
   */
  async waitForStart(servers: readonly RaftPeer[]): Promise<void> {
    const group = createGroup(this.group.groupId, servers);
    await using client = openClient(this.#context, this.#properties, group);
    const signal = AbortSignal.timeout(START_TIMEOUT_MS);
    const answers = async (server: RaftPeer): Promise<boolean> => {
      try {
        await client.groupManagement(server.id).list({ signal });
        return true;
      } catch {
        return false;
      }
    };
    const started = async (server: RaftPeer) => {
      if (await answers(server)) return;
      this.#context.io.err.write(escaped`Waiting for ${peerText(server)} to answer\n`);
      do await sleep(START_CHECK_MS);
      while (!signal.aborted && !(await answers(server)));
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

/** The first answer that one of the servers gives; what the others say goes to `err`. */
async function firstAnswer<T>(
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

/** Says it at once, and again as the reason why the command failed: so does Ratis' shell. */
function failure(context: ShellContext, text: string): CliError {
  context.io.out.write(escaped`${text}\n`);
  return new CliError(text);
}

async function findGroup(
  context: ShellContext,
  client: RaftClient,
  peers: readonly RaftPeer[],
): Promise<RaftGroupId> {
  const reply = await firstAnswer(context, peers, ({ id }) => client.groupManagement(id).list());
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
  const info = await firstAnswer(context, peers, ({ id }) =>
    client.groupManagement(id).info(groupId),
  );
  if (info !== undefined) return info;
  const from = listText(peers.map(peerText));
  throw failure(context, `Failed to get group info for ${groupId.uuid} from ${from}`);
}
