import { ReconfigurationTimeoutException } from '../../../protocol/exceptions.js';
import { createPeer, peerText, type RaftPeer } from '../../../protocol/peer.js';
import { CliError } from '../../cli-error.js';
import { type ParentCommand, type RemoteCommand, ShellResult, usageOf } from '../shell-command.js';
import type { ShellArguments } from '../shell-options.js';
import { idOfAddress, listOf } from '../shell-peers.js';
import type { ShellSession } from '../shell-session.js';

const CHOICE_USAGE = '<[-address <PEER0_HOST:PEER0_PORT>]|[-peerId <peerId>]>';
const NEITHER = 'Both peerId and address options are missing.';

/** The advice for a reachable server that still fails to join. */
const ADVICE =
  'see the log of the new server. Only if it was a member before, or was started as one: ' +
  'empty its directory and start it with --join';

function listText(peers: readonly RaftPeer[]): string {
  return `[${peers.map(peerText).join(', ')}]`;
}

async function change(
  session: ShellSession,
  voters: readonly RaftPeer[],
  listeners: readonly RaftPeer[],
): Promise<ShellResult> {
  session.printLine(`New peer list: ${listText(voters)}`);
  session.printLine(`New listener list:  ${listText(listeners)}`);
  await session.setMembers(voters, listeners);
  return ShellResult.OK;
}

/** An option's list with one entry per id; undefined if absent. Throws CliError. */
function pairedWith(
  ids: readonly string[],
  args: ShellArguments,
  option: string,
): readonly string[] | undefined {
  const text = args.get(option);
  if (text === undefined) return undefined;
  const list = listOf(text);
  if (list.length === ids.length) return list;
  throw new CliError(
    `-peerId names ${ids.length} peers, but -${option} has ${list.length} addresses`,
  );
}

function newPeers(args: ShellArguments): RaftPeer[] {
  const addresses = args.get('address');
  const idList = args.get('peerId');
  if (addresses === undefined) throw new CliError(NEITHER);
  if (idList === undefined) {
    if (args.get('clientAddress') !== undefined || args.get('adminAddress') !== undefined) {
      throw new CliError(
        'When using auto-generated peer IDs, clientAddress and adminAddress are not supported.',
      );
    }
    return listOf(addresses).map((address) => createPeer({ id: idOfAddress(address), address }));
  }
  const ids = listOf(idList);
  const own = pairedWith(ids, args, 'address');
  const client = pairedWith(ids, args, 'clientAddress');
  const admin = pairedWith(ids, args, 'adminAddress');
  return ids.map((id, i) =>
    createPeer({
      id,
      address: own?.[i] ?? '',
      clientAddress: client?.[i] ?? '',
      adminAddress: admin?.[i] ?? '',
    }),
  );
}

const ADD: RemoteCommand = {
  name: 'add',
  usage: usageOf(
    'add',
    '',
    `${CHOICE_USAGE} [-clientAddress <CLIENT_ADDRESS1,CLIENT_ADDRESS2,...>]` +
      ' [-adminAddress <ADMIN_ADDRESS1,ADMIN_ADDRESS2,...>]',
  ),
  description: 'Add peers to a ratis group',
  isForLeader: true,
  options: [
    { name: 'address', description: 'the addresses of the new peers' },
    { name: 'peerId', description: 'the ids of the new peers' },
    { name: 'clientAddress', description: 'their addresses for clients' },
    { name: 'adminAddress', description: 'their addresses for administration' },
  ],
  async run(session, args) {
    const added = newPeers(args);
    await session.waitForStart(added);
    try {
      return await change(session, [...session.voters, ...added], session.listeners);
    } catch (error) {
      if (!(error instanceof ReconfigurationTimeoutException)) throw error;
      throw new CliError(`${error.message}; ${ADVICE}`, undefined, { cause: error });
    }
  },
};

const REMOVE: RemoteCommand = {
  name: 'remove',
  usage: usageOf('remove', '', CHOICE_USAGE),
  description: 'Remove peers to a ratis group',
  isForLeader: true,
  options: [
    { name: 'address', description: 'the addresses of the peers that go' },
    { name: 'peerId', description: 'the ids of the peers that go' },
  ],
  run(session, args) {
    const idList = args.get('peerId');
    const addresses = args.get('address');
    if (idList === undefined && addresses === undefined) throw new CliError(NEITHER);
    // A member's id may differ from the one that Ratis derives from its address.
    const named = (address: string) => session.peerAt(address)?.id ?? idOfAddress(address);
    const ids = idList === undefined ? listOf(addresses ?? '').map(named) : listOf(idList);
    const stays = ({ id }: RaftPeer) => !ids.includes(id);
    return change(session, session.voters.filter(stays), session.listeners.filter(stays));
  },
};

const SET_PRIORITY: RemoteCommand = {
  name: 'setPriority',
  usage: usageOf('setPriority', '', '-addressPriority <PEER_HOST:PEER_PORT|PRIORITY>'),
  description: 'Set priority to ratis peers',
  isForLeader: true,
  options: [
    { name: 'addressPriority', description: 'the address and its new priority', required: true },
  ],
  async run(session, args) {
    const priorities = new Map<string, number>();
    for (const text of args.all('addressPriority')) {
      const [address = '', priority, ...rest] = text.split('|');
      if (priority === undefined || rest.length > 0) {
        session.printLine('The format of the parameter is wrong');
        return ShellResult.FAILURE;
      }
      if (!/^-?\d+$/.test(priority)) throw new CliError(`For input string: "${priority}"`);
      priorities.set(address, Number(priority));
    }
    const voters = session.voters.map((peer) => ({
      ...peer,
      priority: priorities.get(peer.address) ?? peer.priority,
    }));
    await session.setMembers(voters);
    return ShellResult.OK;
  },
};

export const PEER: ParentCommand = {
  name: 'peer',
  description: 'Manage ratis peers; see the sub-commands for the details.',
  commands: [ADD, REMOVE, SET_PRIORITY],
};
