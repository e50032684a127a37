import type { Fault } from './fault.js';

/** What a server's streams see when connections change their threads under load. */
export const MOVE_FAULTS = {
  moveOpenedStreams: {
    expected:
      'The streams that a server and its clients have opened continue on new ones. Entries and ' +
      'ordered requests keep their order.',
    begin: ({ cluster, target }) => {
      const { network } = cluster.world;
      return network.requestMoves(target.id, 'client') > 0 ? undefined : false;
    },
  },
  moveAcceptedStreams: {
    expected:
      'A server completes the streams of peers that do not move by themselves. The peers send ' +
      'their unanswered requests again, and each write is applied once.',
    begin: ({ cluster, target }) => {
      const { network } = cluster.world;
      return network.requestMoves(target.id, 'server') > 0 ? undefined : false;
    },
  },
} as const satisfies Record<string, Fault>;
