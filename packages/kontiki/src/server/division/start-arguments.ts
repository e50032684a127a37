import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { sharedAddressOf } from '../../protocol/misrouting.js';
import type { RaftPeer } from '../../protocol/peer.js';

/** A server's start arguments and its stored configuration. */
export interface StartArguments {
  readonly selfId: RaftPeerId;
  /** Empty for a server that joins, and for a group that was found on disk. */
  readonly peers: readonly RaftPeer[];
  /** The port for server-to-server calls; 0 means any free port. */
  readonly port: number;
  /** The configuration in force after the start. */
  readonly stored: RaftConfiguration;
}

export interface StartNote {
  readonly level: 'info' | 'warn';
  readonly text: string;
}

const GIVEN = 'the peers given at start (--peers)';
const HOW_TO_MOVE =
  'To move members, stop every server and run `kontiki storage move` on each directory ' +
  '(docs/membership.md)';

/**
 * Reports the arguments that the stored configuration overrides. None is refused: using the stored
 * one is safe, and an outdated peer list cannot be distinguished from an intended move.
 */
export function compareStartArguments(start: StartArguments): StartNote[] {
  // No configuration entry exists yet, so the given peers apply.
  if (start.stored.index < 0) return [];
  const members = allPeers(start.stored);
  const warnings = [idWarning(start, members), addressWarning(start, members)];
  const notes = [...warnings, portWarning(start, members)].flatMap((text): StartNote[] =>
    text === undefined ? [] : [{ level: 'warn', text }],
  );
  const [given, stored] = [idsOf(start.peers), idsOf(members)];
  if (notes.length > 0 || given === '' || given === stored) return notes;
  const text =
    `${GIVEN} are ${given}, but the members stored on disk are ${stored}, and those count. ` +
    'Update the list; members are added and removed with `kontiki member`';
  return [{ level: 'info', text }];
}

/**
 * Why the directory is evidently that of a member with another id; undefined if it may be this
 * server's. No leader would ever call such a server. One that is not a member for other reasons may
 * be half added, or removed, and does start.
 */
export function otherIdOf(start: StartArguments, votedFor: string | undefined): string | undefined {
  const { selfId, peers } = start;
  const members = allPeers(start.stored);
  const isMember = (id: string) => members.some((member) => member.id === id);
  const self = peers.find(({ id }) => id === selfId);
  if (self === undefined || members.length === 0 || isMember(selfId) || votedFor === selfId) {
    return undefined;
  }
  const former = members.find((member) => sharedAddressOf([member, self]) !== undefined);
  if (former === undefined && peers.some(({ id }) => isMember(id))) return undefined;
  const id = (members.length === 1 ? members[0] : former)?.id ?? 'the member that it belongs to';
  return (
    `this server is started as ${selfId}, but the members stored on disk are ${idsOf(members)}. ` +
    'If it was removed from the group, it can only return on an empty directory, with --join. ' +
    `Otherwise start it with the id of ${id} (--id, and in --peers), or correct the storage ` +
    'directory (--storage). To add it as a new member, start it with --join; to rename the only ' +
    'member, run `kontiki storage recover` with the new --peers'
  );
}

function idsOf(peers: readonly RaftPeer[]): string {
  const ids = peers.map(({ id }) => id);
  return ids.sort().join(', ');
}

function idWarning(start: StartArguments, members: readonly RaftPeer[]): string | undefined {
  const { selfId, peers } = start;
  if (peers.length === 0 || members.some(({ id }) => id === selfId)) return undefined;
  return (
    `this server is started as ${selfId}, but the members stored on disk are ${idsOf(members)}: ` +
    'it takes no part until a leader adds it. Check the id (--id) and the storage directory ' +
    '(--storage); a server that was removed needs an empty directory and --join'
  );
}

/** All addresses of a peer that Kontiki uses. */
function addressText({ address, clientAddress, adminAddress }: RaftPeer): string {
  const client = clientAddress === '' ? '' : ` (clients ${clientAddress})`;
  return `${address}${client}${adminAddress === '' ? '' : ` (admin ${adminAddress})`}`;
}

function addressWarning(start: StartArguments, members: readonly RaftPeer[]): string | undefined {
  const differences = start.peers.flatMap((peer) => {
    const member = members.find(({ id }) => id === peer.id);
    if (member === undefined || peer.address === '') return [];
    const [given, stored] = [addressText(peer), addressText(member)];
    return given === stored ? [] : [`${peer.id} is given as ${given}, stored as ${stored}`];
  });
  if (differences.length === 0) return undefined;
  return (
    `${GIVEN} differ from the addresses stored on disk, which the group goes on using: ` +
    `${differences.join('; ')}. Check that this is the right storage directory. ` +
    `If the list is out of date, correct it. ${HOW_TO_MOVE}`
  );
}

/** Without a peer list, only the port indicates this server's intended address. */
function portWarning(start: StartArguments, members: readonly RaftPeer[]): string | undefined {
  const { selfId, peers, port } = start;
  const address = members.find(({ id }) => id === selfId)?.address ?? '';
  if (peers.length > 0 || port <= 0 || address === '') return undefined;
  if (address.endsWith(`:${port}`)) return undefined;
  return (
    `this server listens on port ${port}, which differs from its address stored on disk: the ` +
    `group calls it at ${address}. Unless that is forwarded here, use that port. ${HOW_TO_MOVE}`
  );
}
