import { RaftIOException } from './exceptions.js';
import type { RaftPeerId } from './ids.js';
import type { RaftPeer } from './peer.js';

/** Ratis has no exception for this, so it travels as an IOException and is known by this prefix. */
const PREFIX = 'misrouted: ';

/** The error of a request that was meant for one server and reached another. */
export function misroutedError(meant: RaftPeerId, reached: RaftPeerId): RaftIOException {
  return new RaftIOException(
    `${PREFIX}the address of ${meant} leads to the server ${reached}; correct the host name or ` +
      `the address of ${meant}, or the id that the server there was started with`,
  );
}

/** Whether an error message is that of `misroutedError`. */
export function isMisrouted(message: string): boolean {
  return message.startsWith(PREFIX);
}

const OTHER_GROUP_PREFIX = 'other group: ';

/** The error of a request that reached the right id in another group with the same group id. */
export function otherGroupError(text: string): RaftIOException {
  return new RaftIOException(OTHER_GROUP_PREFIX + text);
}

/** Whether an error message is that of `otherGroupError`. */
export function isOtherGroup(message: string): boolean {
  return message.startsWith(OTHER_GROUP_PREFIX);
}

/** Precedes the reason in the error of a member that has failed, which has no exception either. */
export const STOPPED_SERVING = 'stopped serving the group';

/** No address, port 0 or a wildcard host: none of these names a server. */
const PLACEHOLDER = /^$|:0+$|^(0\.0\.0\.0|\[::\]):/;

/**
 * Says which two peers have the same address; undefined if none do. A pair that has it in `known`
 * already is passed over, so that such a group can still be changed.
 */
export function sharedAddressOf(
  peers: readonly RaftPeer[],
  known: readonly RaftPeer[] = [],
): string | undefined {
  const isKnown = (peer: RaftPeer) =>
    known.some(({ id, address }) => id === peer.id && address === peer.address);
  for (const [position, peer] of peers.entries()) {
    if (PLACEHOLDER.test(peer.address)) continue;
    const address = peer.address.toLowerCase();
    const other = peers
      .slice(0, position)
      .find((one) => one.address.toLowerCase() === address && !(isKnown(one) && isKnown(peer)));
    if (other === undefined) continue;
    return (
      `the peers ${other.id} and ${peer.id} have the same address, ${peer.address}: give each ` +
      'peer an address of its own'
    );
  }
  return undefined;
}
