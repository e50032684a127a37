import { escaped } from '../../../common/printable.js';
import { CliError } from '../../cli-error.js';
import { type ParentCommand, type RemoteCommand, ShellResult, usageOf } from '../shell-command.js';
import { leaderOf } from '../shell-leader.js';
import { idOfAddress } from '../shell-peers.js';
import { commitInfosText, logInfoText } from '../text-format.js';

const INFO: RemoteCommand = {
  name: 'info',
  usage: usageOf('info', '', ''),
  description: 'Display the information of a specific raft group',
  options: [],
  async run(session) {
    const { info, group } = session;
    const leader = leaderOf(info.role);
    session.printLine(`group id: ${group.groupId.uuid}`);
    session.printBlock(escaped`leader info: ${leader?.id ?? ''}(${leader?.address ?? ''})\n`);
    session.printBlock(commitInfosText(info.commitInfos));
    session.printBlock(logInfoText(info.logInfo));
    return ShellResult.OK;
  },
};

const LIST: RemoteCommand = {
  name: 'list',
  usage: usageOf('list', '', '<[-serverAddress <PEER0_HOST:PEER0_PORT>]|[-peerId <peerId>]>'),
  description: 'Display the group information of a specific raft server',
  options: [
    {
      name: 'serverAddress',
      description: 'the server address',
      long: true,
      choice: 'server',
    },
    { name: 'peerId', description: 'the peer id', long: true, choice: 'server' },
  ],
  async run(session, args) {
    const { groupId, peers } = session.group;
    const named = args.get('peerId');
    const address = args.get('serverAddress') ?? peers.find(({ id }) => id === named)?.address;
    if (address === undefined) {
      throw new CliError(`there is no peer ${named} in the group ${groupId.uuid}`);
    }
    const id = named ?? idOfAddress(address);
    const { groupIds } = await session.client.groupManagement(id).list();
    session.print(
      `The peerId ${id} (server ${address}) is in ${groupIds.length} groups, ` +
        `and the groupIds is: [${groupIds.join(', ')}]`,
    );
    return ShellResult.OK;
  },
};

export const GROUP: ParentCommand = {
  name: 'group',
  description: 'Manage ratis groups; see the sub-commands for the details.',
  commands: [INFO, LIST],
};
