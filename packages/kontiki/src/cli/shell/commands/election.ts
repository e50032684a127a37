import { messageOf } from '../../../common/errors.js';
import { TimeDuration } from '../../../config/time-duration.js';
import { wireMessageOf } from '../../../protocol/exceptions.js';
import type { RaftPeer } from '../../../protocol/peer.js';
import type { RaftClientReply } from '../../../protocol/requests.js';
import { type ParentCommand, type RemoteCommand, ShellResult, usageOf } from '../shell-command.js';
import { leaderOf } from '../shell-leader.js';
import type { ShellArguments } from '../shell-options.js';
import { javaTextOf, type ShellSession } from '../shell-session.js';

const STEP_DOWN_TIMEOUT_MS = 60_000;
/** Part of the error message of older Ratis releases. */
const NOT_HIGHEST_PRIORITY = 'it does not has highest priority';
const ADDRESS_USAGE = '-address <HOSTNAME:PORT>';

const ADDRESS = {
  name: 'address',
  description: 'Server address that will take over as leader',
  required: true,
};

/** `-timeout`, given in seconds, as milliseconds; undefined if absent. */
function timeoutMsOf(args: ShellArguments): number | undefined {
  const text = args.get('timeout');
  if (text === undefined) return undefined;
  return Number(TimeDuration.parse(text, 's').to('ms').count);
}

/** One attempt: raises the target's priority if needed, then transfers leadership to it. */
async function transferWith(
  session: ShellSession,
  target: RaftPeer,
  priority: number,
  timeoutMs: number,
): Promise<void> {
  const name = `peer ${target.id} with address ${target.address}`;
  session.printLine(`Transferring leadership to ${name}`);
  if (target.priority < priority) {
    session.printLine(`Changing priority of ${name} to ${priority}`);
    const servers = session.voters.map((peer) =>
      peer.id === target.id ? { ...peer, priority } : peer,
    );
    await session.setMembers(servers);
  }
  await session.client.admin().transferLeadership(target.id, timeoutMs);
  session.printLine('Transferring leadership initiated');
}

const TRANSFER: RemoteCommand = {
  name: 'transfer',
  usage: usageOf('transfer', ADDRESS_USAGE, '[-timeout <TIMEOUT_IN_SECONDS>]'),
  description: 'Transfers leadership to the <hostname>:<port>',
  isForLeader: true,
  options: [ADDRESS, { name: 'timeout', description: 'Timeout for transfer leadership' }],
  async run(session, args) {
    const address = args.require('address');
    const target = session.peerAt(address);
    if (target === undefined) {
      session.print(`Peer with address ${address} not found.`);
      return ShellResult.NO_SUCH_PEER;
    }
    const given = timeoutMsOf(args);
    const highest = Math.max(...session.group.peers.map((peer) => peer.priority));
    try {
      try {
        await transferWith(session, target, highest, given ?? 0);
      } catch (error) {
        if (!messageOf(error).includes(NOT_HIGHEST_PRIORITY)) throw error;
        await transferWith(session, target, highest + 1, given ?? STEP_DOWN_TIMEOUT_MS);
      }
      return ShellResult.OK;
    } catch (error) {
      const name = `peer ${target.id} with address ${target.address}`;
      session.printLine(`Failed to transfer to ${name}: ${javaTextOf(error)}`);
      return ShellResult.FAILURE;
    }
  },
};

const STEP_DOWN: RemoteCommand = {
  name: 'stepDown',
  usage: usageOf('stepDown', '', ''),
  description: 'Step down the leader server.',
  isForLeader: true,
  options: [],
  async run(session) {
    try {
      const leaderId = leaderOf(session.info.role)?.id;
      await session.client.admin().transferLeadership(undefined, STEP_DOWN_TIMEOUT_MS, {
        ...(leaderId === undefined ? {} : { leaderId }),
      });
      session.printLine('Step down leader successfully');
      return ShellResult.OK;
    } catch (error) {
      const reason = wireMessageOf(error);
      session.printLine(`caught an error when executing step down leader: ${reason}`);
      return ShellResult.FAILURE;
    }
  },
};

function pauseOrResume(
  name: 'pause' | 'resume',
  missing: (address: string) => string,
  send: (session: ShellSession, peer: RaftPeer) => Promise<RaftClientReply>,
): RemoteCommand {
  const title = name === 'pause' ? 'Pause' : 'Resume';
  return {
    name,
    usage: usageOf(name, ADDRESS_USAGE, ''),
    description: `${title} leader election to the server <hostname>:<port>`,
    options: [{ ...ADDRESS, description: `Server address to ${name}` }],
    async run(session, args) {
      const address = args.require('address');
      const peer = session.peerAt(address);
      if (peer === undefined) {
        session.print(missing(address));
        return ShellResult.FAILURE;
      }
      await send(session, peer);
      // Ratis prints "pause" for both commands, and scripts may match it (spec: shell 3.3).
      session.print(`Successful pause leader election on peer ${address}`);
      return ShellResult.OK;
    },
  };
}

const PAUSE = pauseOrResume(
  'pause',
  (address) => `Peer not found: ${address}`,
  (session, { id }) => session.client.leaderElectionManagement(id).pause(),
);

const RESUME = pauseOrResume(
  'resume',
  (address) => `Can't find a sever with the address:${address}`,
  (session, { id }) => session.client.leaderElectionManagement(id).resume(),
);

export const ELECTION: ParentCommand = {
  name: 'election',
  description: 'Manage ratis leader election; see the sub-commands for the details.',
  commands: [TRANSFER, STEP_DOWN, PAUSE, RESUME],
};
