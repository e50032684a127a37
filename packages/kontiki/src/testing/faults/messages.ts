import {
  ADMIN_SERVICE,
  ORDERED_PATH,
  UNORDERED_PATH,
} from '../../rpc/ratis/client/method-paths.js';
import { Paths } from '../../rpc/ratis/server/method-paths.js';
import type { RpcStatus } from '../../rpc/transport.js';
import { isOneOf, type OneOf } from './disturbance.js';

/**
 * What a message belongs to: a call between servers, one of a client, administration, or none of
 * Raft.
 */
export type MessageKind =
  | 'appendEntries'
  | 'requestVote'
  | 'installSnapshot'
  | 'startLeaderElection'
  | 'readIndex'
  | 'ordered'
  | 'unordered'
  | 'admin'
  | 'other';

/**
 * A request is seen before its receiver handles it, a reply before the sender of its request gets
 * it.
 */
export type MessagePhase = 'request' | 'reply';

/** A message between two of a cluster. */
export interface Message {
  readonly kind: MessageKind;
  readonly phase: MessagePhase;
  /** Who sends it: the id of a server, or the name of a client's transport. */
  readonly from: string;
  /** Who is to get it. */
  readonly to: string;
  /** Its bytes on the wire; undefined for a reply that is an error. */
  readonly bytes: Uint8Array | undefined;
  /** Of a reply that is an error. */
  readonly status: RpcStatus | undefined;
}

/** Which messages a disturbance is for; what is absent stands for all. */
export interface MessageFilter {
  readonly from?: OneOf<string> | ((name: string) => boolean);
  readonly to?: OneOf<string> | ((name: string) => boolean);
  readonly kind?: OneOf<MessageKind>;
  readonly phase?: MessagePhase;
}

/** Which calls are cut: those that `from` begins at `to`, with their replies. */
export type CallFilter = Omit<MessageFilter, 'phase'>;

/** Where a message goes. */
export type Route = Pick<Message, 'kind' | 'phase' | 'from' | 'to'>;

const KINDS: Readonly<Record<string, MessageKind>> = {
  [Paths.appendEntries]: 'appendEntries',
  [Paths.requestVote]: 'requestVote',
  [Paths.installSnapshot]: 'installSnapshot',
  [Paths.startLeaderElection]: 'startLeaderElection',
  [Paths.readIndex]: 'readIndex',
  [ORDERED_PATH]: 'ordered',
  [UNORDERED_PATH]: 'unordered',
};

/** The kind of the messages of an RPC, by the path of its method. */
export function kindOfPath(path: string): MessageKind {
  return KINDS[path] ?? (path.startsWith(`${ADMIN_SERVICE}/`) ? 'admin' : 'other');
}

/** Whether a filter is for messages of a route. */
export function matches(filter: MessageFilter, route: Route): boolean {
  return (
    isOneOf(route.kind, filter.kind) &&
    (filter.phase === undefined || filter.phase === route.phase) &&
    isNamed(route.from, filter.from) &&
    isNamed(route.to, filter.to)
  );
}

function isNamed(name: string, wanted: MessageFilter['from']): boolean {
  return typeof wanted === 'function' ? wanted(name) : isOneOf(name, wanted);
}
