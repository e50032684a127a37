import {
  ADMIN_SERVICE,
  ORDERED_PATH,
  UNORDERED_PATH,
} from '../../rpc/ratis/client/method-paths.js';
import { Paths } from '../../rpc/ratis/server/method-paths.js';
import type { RpcStatus } from '../../rpc/transport.js';
import { isOneOf, type OneOf } from './disturbance.js';

/** The kind of RPC that a message belongs to: server-to-server, client, admin, or not Raft. */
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

/** A request is intercepted before it is handled, and a reply before the caller receives it. */
export type MessagePhase = 'request' | 'reply';

/** A message between two servers, or between a server and a client. */
export interface Message {
  readonly kind: MessageKind;
  readonly phase: MessagePhase;
  /** The sender: a server id, or the name of a client's transport. */
  readonly from: string;
  /** The receiver. */
  readonly to: string;
  /** The bytes on the wire; undefined for an error reply. */
  readonly bytes: Uint8Array | undefined;
  /** The status of an error reply. */
  readonly status: RpcStatus | undefined;
}

/** Selects the messages that a fault applies to. An absent field matches everything. */
export interface MessageFilter {
  readonly from?: OneOf<string> | ((name: string) => boolean);
  readonly to?: OneOf<string> | ((name: string) => boolean);
  readonly kind?: OneOf<MessageKind>;
  readonly phase?: MessagePhase;
}

/** Selects the calls that `from` makes to `to`, including their replies. */
export type CallFilter = Omit<MessageFilter, 'phase'>;

/** The kind, phase and endpoints of a message. */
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

/** Maps the path of an RPC method to its message kind. */
export function kindOfPath(path: string): MessageKind {
  return KINDS[path] ?? (path.startsWith(`${ADMIN_SERVICE}/`) ? 'admin' : 'other');
}

/** Whether a filter matches the messages of a route. */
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
