import { InvalidArgumentError, KontikiError, toError } from '../common/errors.js';
import {
  type OptionTypesOf,
  requireOptions,
  requireTimeout,
  typeText,
} from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import type { Runtime, Timer } from '../common/runtime.js';
import { createGroup } from '../protocol/group.js';
import type { RaftGroupId } from '../protocol/ids.js';
import { createPeer, type RaftPeer } from '../protocol/peer.js';
import { parsePeer } from '../protocol/peer-syntax.js';
import { parseTarget } from '../rpc/grpc/target.js';
import { groupIdOf } from '../runtime/group-name.js';
import { nodeRuntime } from '../runtime/node-runtime.js';
import { AbortableDeferred } from './abortable-deferred.js';
import { CLIENT_OPTIONS, type RaftClientOptions } from './client-options.js';
import { Discovery, type FoundGroup } from './discovery.js';
import { RaftClient } from './raft-client.js';
import { isOwnAddress, mayBeBalancer, type Seed } from './seeds.js';

/**
 * Where to find a group: `host:port` or `id:host:port` of any of its members. Give several in an
 * array, or separated by commas, to connect while one of them is down. They stay in use if the
 * members know each other by other addresses, as behind forwarded ports.
 */
export type Addresses = string | readonly (string | RaftPeer)[];

/** The options of `connectClient`. */
export interface ConnectClientOptions extends Omit<RaftClientOptions, 'group' | 'leaderId'> {
  /** The group's name or id. Default: the only group that the server has. */
  readonly group?: string | RaftGroupId;
  /** How long to keep trying before `ConnectError`. Default: 10 seconds. */
  readonly connectTimeoutMs?: number;
  /** Aborts connecting. It has no effect on the connected client. */
  readonly signal?: AbortSignal;
}

/** A server that was tried, and its latest failure. */
export interface ConnectAttempt {
  readonly address: string;
  /** Undefined if the server neither replied nor refused the connection. */
  readonly error: Error | undefined;
}

/**
 * No server at the given addresses led to the group. The message and `attempts` say what happened
 * at each.
 *
 * What to do: check the addresses, the group's name and the TLS options, and that the servers run.
 */
export class ConnectError extends KontikiError {
  readonly code = 'KONTIKI_CONNECT';
  readonly attempts: readonly ConnectAttempt[];

  constructor(summary: string, attempts: readonly ConnectAttempt[]) {
    const reasons = attempts.map(({ address, error }) => {
      const reason = error?.message ?? 'no reply';
      return reason.startsWith(`${address}: `) ? reason : `${address}: ${reason}`;
    });
    const cause = attempts.find(({ error }) => error !== undefined)?.error;
    super(printable(`${summary}; tried ${reasons.join('; ')}`), cause && { cause });
    this.attempts = attempts;
  }
}

const { leaderId: _leaderId, ...SHARED_OPTIONS } = CLIENT_OPTIONS;

export const CONNECT_OPTIONS: OptionTypesOf<ConnectClientOptions> = {
  ...SHARED_OPTIONS,
  group: 'any',
  connectTimeoutMs: 'number',
  signal: 'signal',
};

const CONNECT_TIMEOUT_MS = 10_000;
const RETRY_DELAY_MS = 100;
/** How long the other addresses get to show their members, once one has led to the group. */
const IDENTIFY_MS = 500;
const ADDRESS = /^(?:\[[^\]]+\]|[^:[\]\s/]+):\d+$/;

function seedOf(given: string | RaftPeer): RaftPeer {
  if (typeof given === 'object' && typeof given?.id === 'string') return createPeer(given);
  const text = typeof given === 'string' ? given.trim() : '';
  try {
    const peer = ADDRESS.test(text) ? createPeer({ id: text, address: text }) : parsePeer(text);
    if (!text.includes('/') && parseTarget(peer.address).port > 0) return peer;
    throw new InvalidArgumentError('it is a URL, or its port is 0');
  } catch (cause) {
    const shown = typeof given === 'string' ? `"${printable(given)}"` : typeText(given);
    const message = `${shown} is not an address: expected host:port or id:host:port`;
    throw new InvalidArgumentError(message, { cause });
  }
}

function seedsOf(addresses: Addresses): RaftPeer[] {
  const list = typeof addresses === 'string' ? addresses.split(',') : addresses;
  if (!Array.isArray(list) || list.length === 0) {
    const given = Array.isArray(list) ? 'an empty array' : typeText(list);
    throw new InvalidArgumentError(`expected an address such as "localhost:6000", not ${given}`);
  }
  return list.map(seedOf);
}

/** Asks all servers at once, again and again, until one names the members. */
async function firstFound(
  discoveries: readonly Discovery[],
  { timers }: Runtime,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<FoundGroup> {
  const result = new AbortableDeferred<FoundGroup>();
  let first: FoundGroup | undefined;
  let grace: Timer | undefined;
  const finish = (group: FoundGroup) => {
    deadline?.cancel();
    if (!discoveries.some((discovery) => discovery.isAwaited(group))) result.resolve(group);
    else grace ??= timers.schedule(IDENTIFY_MS, () => result.resolve(group));
  };
  const fail = (summary: string) => {
    const attempts = discoveries.map(({ address, error }) => ({ address, error }));
    result.reject(new ConnectError(summary, attempts));
  };
  const ask = async (discovery: Discovery): Promise<void> => {
    if (result.isSettled) return;
    const found = await discovery.ask();
    if (result.isSettled) return;
    first ??= found;
    if (first !== undefined) finish(first);
    else if (discoveries.every(({ isHopeless }) => isHopeless)) fail('cannot connect');
    else if (!discovery.isHopeless) {
      timers.schedule(RETRY_DELAY_MS, () => start(discovery));
    }
  };
  const start = (discovery: Discovery): void => {
    ask(discovery).catch((error: unknown) => result.reject(toError(error)));
  };
  if (signal !== undefined) result.listenTo(signal, undefined);
  const deadline = Number.isFinite(timeoutMs)
    ? timers.schedule(timeoutMs, () => fail(`cannot connect within ${timeoutMs} ms`))
    : undefined;
  discoveries.forEach(start);
  try {
    return await result.promise;
  } finally {
    deadline?.cancel();
    grace?.cancel();
    await Promise.all(discoveries.map((discovery) => discovery.close()));
  }
}

/** A load balancer's address stands for no follower: a read at a named server must reach it. */
function withoutFollower(seed: Seed, { leaderId }: FoundGroup): Seed {
  const { peer, member } = seed;
  if (member === undefined || member.id === leaderId || isOwnAddress(peer, member)) return seed;
  return { peer, member: undefined };
}

/**
 * Creates a client from the address of any member: it asks that server for the group and its
 * members. Rejects with ConnectError if no server answers in time or has the group, and with
 * InvalidArgumentError for a malformed address or an unknown option.
 */
export async function connectClient(
  addresses: Addresses,
  options: ConnectClientOptions = {},
): Promise<RaftClient> {
  requireOptions('connect', options, CONNECT_OPTIONS);
  const { group, connectTimeoutMs = CONNECT_TIMEOUT_MS, signal, ...clientOptions } = options;
  requireTimeout('connect', 'connectTimeoutMs', connectTimeoutMs);
  const groupId = group === undefined ? undefined : groupIdOf(group);
  const { clientId: _clientId, metrics: _metrics, ...connection } = clientOptions;
  const given = seedsOf(addresses);
  const discoveries = given.map((seed) => new Discovery(seed, groupId, connection));
  const runtime = options.runtime ?? nodeRuntime();
  const found = await firstFound(discoveries, runtime, connectTimeoutMs, signal);
  const client = RaftClient.create({
    ...clientOptions,
    group: createGroup(found.groupId, found.peers),
    ...(found.leaderId === undefined ? {} : { leaderId: found.leaderId }),
  });
  const seeds = discoveries.flatMap((discovery) => discovery.seedOf(found) ?? []);
  client.useSeeds(mayBeBalancer(given) ? seeds.map((seed) => withoutFollower(seed, found)) : seeds);
  return client;
}
