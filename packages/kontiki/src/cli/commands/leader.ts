import type { Command } from 'commander';
import { escaped } from '../../common/printable.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { CliError, lineOf } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import {
  addGroupOptions,
  type GroupOptions,
  GroupSession,
  type GroupView,
  memberNamed,
} from '../membership/group-session.js';

/** The group accepts no writes while a transfer lasts. */
const TRANSFER_MS = 10_000;

/** `kontiki leader transfer`: moves the leadership to another member. */
export function addLeaderCommand(program: Command, io: ConsoleIo): void {
  const transfer = program
    .command('leader')
    .command('transfer')
    .description('make another voter the leader, until the next election')
    .argument('[member]', 'its id or address; default: the most up-to-date other voter');
  addGroupOptions(transfer).action((name: string | undefined, options: GroupOptions) =>
    runTransfer(name, options, io),
  );
}

function bestSuccessor({ voters, running, leaderId, survey }: GroupView): RaftPeer {
  const lastIndexOf = ({ id }: RaftPeer) =>
    survey.members.find(({ peer }) => peer.id === id)?.info?.logInfo.lastEntry?.index ?? -1;
  const [best] = voters
    .filter(({ id }) => id !== leaderId && running.has(id))
    .sort((a, b) => b.priority - a.priority || lastIndexOf(b) - lastIndexOf(a));
  if (best === undefined) throw new CliError(`no voter other than ${leaderId} is running`);
  return best;
}

async function runTransfer(
  name: string | undefined,
  options: GroupOptions,
  io: ConsoleIo,
): Promise<void> {
  const session = new GroupSession(options, io);
  const view = await session.settledView();
  const target = name === undefined ? bestSuccessor(view) : memberNamed(view, name);
  const { id } = target;
  if (view.listeners.includes(target)) {
    throw new CliError(`${id} is a listener: run \`kontiki member promote\` first`);
  }
  if (!view.running.has(id)) throw new CliError(`${id} does not reply: choose another member`);
  if (id !== view.leaderId) {
    await using client = session.client(view);
    try {
      await client.admin().transferLeadership(id, TRANSFER_MS, { signal: session.signal });
    } catch (cause) {
      const reason = session.signal.aborted
        ? `no reply within ${options.timeout} s`
        : lineOf(cause);
      throw new CliError(`${id} did not become the leader: ${reason}`, undefined, { cause });
    }
  }
  io.out.write(escaped`${id} is the leader\n`);
}
