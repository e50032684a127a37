import { InvalidArgumentError } from '../common/errors.js';
import { guarded } from '../common/logger.js';
import { type OptionTypesOf, requireOptions, typeText } from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import { RaftProperties } from '../config/raft-properties.js';
import { createGroup } from '../protocol/group.js';
import type { RaftGroupId, RaftPeerId } from '../protocol/ids.js';
import { clientAddressOf, createPeer, type RaftPeer } from '../protocol/peer.js';
import { parsePeer } from '../protocol/peer-syntax.js';
import { DEFAULT_GROUP_NAME, groupIdOf } from '../runtime/group-name.js';
import { createConsoleLogger } from '../runtime/node-logger.js';
import { PROCESS_LOOKUPS } from '../runtime/process-lookups.js';
import { NodeRemovedError } from '../server/errors.js';
import { healthOf } from '../server/monitoring/health.js';
import { listenAtOwnAddresses } from '../server/own-listeners.js';
import { RaftServer } from '../server/raft-server.js';
import type { RaftServerOptions } from '../server/raft-server-options.js';
import { programOf } from './program.js';
import type { StateMachineDefinition } from './types.js';

/** The options of `startNode`. Without a `logger`, errors and a start's warnings go to stderr. */
export interface NodeOptions
  extends Pick<
    RaftServerOptions,
    'options' | 'tls' | 'authorize' | 'logger' | 'transport' | 'tracing' | 'runtime' | 'fileSystem'
  > {
  /** This server's id in `peers`. */
  readonly id: RaftPeerId;
  /**
   * The members of a new group as `id:host:port`, in an array or separated by commas. Give every
   * server the same list. Once the group exists, the members in its log count.
   */
  readonly peers: string | readonly (string | RaftPeer)[];
  /** The folder for the log and the snapshots, one for each server. It is created if missing. */
  readonly dir: string;
  /** The group's name, any text, or its id. Default: that of `kontiki server`. */
  readonly group?: string | RaftGroupId;
  /** Starts outside the group, and waits for `kontiki member add`. Default: false. */
  readonly join?: boolean;
}

/** A running server of a typed state machine. */
export interface RaftNode extends AsyncDisposable {
  /** This node's name among the peers. */
  readonly id: RaftPeerId;
  /** The group of which this node is a member. */
  readonly groupId: RaftGroupId;
  /** The address to pass to `connect`. */
  readonly address: string;
  /** Whether it leads at this moment. */
  readonly isLeader: boolean;
  /**
   * Whether it should get requests, as `/readyz` says: it knows a leader, has caught up, makes
   * progress, and its state is not known to differ. False from the call of `close` on.
   */
  readonly isReady: boolean;
  /** Why it has stopped serving, such as a full disk or its removal; undefined while it works. */
  readonly failure: Error | undefined;
  /** The underlying server, for metrics, certificates and settings. */
  readonly server: RaftServer;
  /** Hands over its leadership and stops. Idempotent; never rejects. */
  close(): Promise<void>;
}

const OPTIONS: OptionTypesOf<NodeOptions> = {
  id: 'string',
  peers: 'any',
  dir: 'string',
  group: 'any',
  join: 'boolean',
  options: 'object',
  tls: 'object',
  authorize: 'function',
  logger: 'object',
  transport: 'object',
  tracing: 'object',
  runtime: 'object',
  fileSystem: 'object',
};

const STORAGE_KEY = 'raft.server.storage.dir';
const CLOSE_THRESHOLD_KEY = 'raft.server.close.threshold';

function refuse(problem: string): never {
  throw new InvalidArgumentError(`startNode: ${printable(problem)}`);
}

function peersOf(peers: NodeOptions['peers']): RaftPeer[] {
  const expected = '"peers" must list the members as id:host:port, such as "n0:localhost:6000"';
  const list = typeof peers === 'string' ? peers.split(',') : peers;
  if (!Array.isArray(list)) refuse(`${expected}, not ${typeText(peers)}`);
  return list.map((peer: string | RaftPeer) => {
    if (typeof peer === 'object' && typeof peer?.id === 'string') return createPeer(peer);
    if (typeof peer !== 'string') refuse(`${expected}, not ${typeText(peer)}`);
    if (peer.split(':').length < 3) refuse(`${expected}, not "${peer}"`);
    return parsePeer(peer.trim());
  });
}

function propertiesOf({ dir, options = {} }: NodeOptions, self: RaftPeer): RaftProperties {
  if (dir === undefined || dir.trim() === '') refuse('"dir" is missing: the folder for the data');
  if (dir.includes(',')) refuse('"dir" must not contain a comma');
  if (STORAGE_KEY in options) refuse(`"dir" replaces the setting ${STORAGE_KEY}`);
  const settings = { ...options, [STORAGE_KEY]: [dir] };
  const properties = RaftProperties.from(settings, { lookups: PROCESS_LOOKUPS });
  // No supervisor restarts a server that closes inside a process that keeps running.
  if (properties.getWithSource(CLOSE_THRESHOLD_KEY).source !== 'set') {
    properties.setRaw(CLOSE_THRESHOLD_KEY, '3650d');
  }
  listenAtOwnAddresses(properties, self);
  return properties;
}

/**
 * Starts one server of a group that runs `definition`. It resolves when the server has loaded its
 * data and listens; the group serves calls once a majority of its servers runs.
 *
 * Rejects with InvalidArgumentError for an unknown or invalid option, and as `RaftServer.start`.
 */
export async function startNode(
  definition: StateMachineDefinition,
  options: NodeOptions,
): Promise<RaftNode> {
  programOf(definition, 'startNode: the first argument');
  requireOptions('startNode', options ?? null, OPTIONS);
  const { id, peers: given, dir: _dir, options: _settings, group, join, ...rest } = options;
  const peers = peersOf(given);
  const self = peers.find((peer) => peer.id === id);
  if (self === undefined) refuse(`"id" must be one of ${peers.map((one) => one.id).join(', ')}`);
  const groupId = groupIdOf(group ?? DEFAULT_GROUP_NAME);
  // A start warns of mistakes in its options. Later warnings are mostly about peers that are down.
  const ownLogger = createConsoleLogger({ level: 'warn' });
  const { logger = ownLogger, fileSystem } = rest;
  const create = () => definition.create({ logger, ...(fileSystem && { fileSystem }) });
  const server = RaftServer.create({
    ...rest,
    id,
    logger,
    group: createGroup(groupId, join === true ? [] : peers),
    stateMachineRegistry: (wanted) => (wanted.equals(groupId) ? create() : undefined),
    properties: propertiesOf(options, self),
  });
  let removal: NodeRemovedError | undefined;
  server.onLeft((reason) => {
    removal = new NodeRemovedError(`${id} has stopped serving: ${reason}; close this node`);
    guarded(logger).log('error', removal.message);
  });
  await server.start();
  ownLogger.level = 'error';
  let closing: Promise<void> | undefined;
  const close = () => {
    closing ??= server.handOver().then(() => server.close());
    return closing;
  };
  return {
    id,
    groupId,
    address: clientAddressOf(self).replace(/:0$/, `:${server.clientAddress.port}`),
    get isLeader() {
      return !server.isClosed && server.findDivision(groupId)?.isLeader === true;
    },
    get isReady() {
      return closing === undefined && healthOf(server).isReady;
    },
    get failure() {
      const division = server.findDivision(groupId);
      return division?.failure ?? (division?.hasLeft === false ? undefined : removal);
    },
    server,
    close,
    [Symbol.asyncDispose]: close,
  };
}
