import { adminPath, Paths } from '../ratis/server/method-paths.js';

/** Fields of the reply envelope (spec: wire-netty A2). */
export const ReplyField = {
  VOTE: 1,
  APPEND: 2,
  SNAPSHOT: 3,
  CLIENT: 4,
  GROUP_LIST: 5,
  GROUP_INFO: 6,
  EXCEPTION: 7,
  ELECTION: 8,
} as const;

/** Kontiki's own field of both envelopes: Ratis has no read index message on this transport. */
export const READ_INDEX_FIELD = 1002;

/** How a method of the Ratis services travels in the envelopes. */
export interface Method {
  readonly path: string;
  readonly requestField: number;
  readonly replyField: number;
  /** The server may take long to reply, even when all is well. */
  readonly isSlow: boolean;
}

function method(path: string, requestField: number, replyField: number, isSlow = false): Method {
  return { path, requestField, replyField, isSlow };
}

export const VOTE = method(Paths.requestVote, 1, ReplyField.VOTE);
export const APPEND = method(Paths.appendEntries, 2, ReplyField.APPEND);
export const SNAPSHOT = method(Paths.installSnapshot, 3, ReplyField.SNAPSHOT);
export const UNORDERED = method(Paths.unordered, 4, ReplyField.CLIENT);
export const ORDERED = method(Paths.ordered, 4, ReplyField.CLIENT);
export const GROUP_LIST = method(adminPath('groupList'), 7, ReplyField.GROUP_LIST);
export const ELECTION = method(Paths.startLeaderElection, 10, ReplyField.ELECTION);
export const READ_INDEX = method(Paths.readIndex, READ_INDEX_FIELD, READ_INDEX_FIELD);

const METHODS: readonly Method[] = [
  VOTE,
  APPEND,
  SNAPSHOT,
  UNORDERED,
  ORDERED,
  method(adminPath('setConfiguration'), 5, ReplyField.CLIENT, true),
  method(adminPath('groupManagement'), 6, ReplyField.CLIENT, true),
  GROUP_LIST,
  method(adminPath('groupInfo'), 8, ReplyField.GROUP_INFO),
  method(adminPath('transferLeadership'), 9, ReplyField.CLIENT, true),
  ELECTION,
  method(adminPath('snapshotManagement'), 11, ReplyField.CLIENT, true),
  method(adminPath('leaderElectionManagement'), 12, ReplyField.CLIENT),
  READ_INDEX,
];

export const METHOD_BY_PATH: ReadonlyMap<string, Method> = new Map(
  METHODS.map((one) => [one.path, one]),
);

/** Client requests share one field; an ordered one is told by its sequence number. */
export const METHOD_BY_FIELD: ReadonlyMap<number, Method> = new Map(
  METHODS.filter((one) => one !== ORDERED).map((one) => [one.requestField, one]),
);
