import type { Command } from 'commander';
import { escaped } from '../../common/printable.js';
import type { RaftPeerId } from '../../protocol/ids.js';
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
const ATTEMPTS_MAX = 3;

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
  await transferTo(id, view, session);
  io.out.write(escaped`${id} is the leader\n`);
}

/** A third member can win the election that a transfer starts. That one is then asked in turn. */
export async function transferTo(
  id: RaftPeerId,
  first: GroupView,
  session: GroupSession,
): Promise<void> {
  for (let view = first, attempt = 1; id !== view.leaderId; attempt++) {
    await using client = session.client(view);
    try {
      await client.admin().transferLeadership(id, TRANSFER_MS, { signal: session.signal });
      return;
    } catch (cause) {
      const { aborted } = session.signal;
      const asked = view.leaderId;
      if (!aborted && attempt < ATTEMPTS_MAX) view = await session.settledView();
      if (view.leaderId !== asked) continue;
      const reason = aborted ? `no reply within ${session.timeoutSeconds} s` : lineOf(cause);
      throw new CliError(`${id} did not become the leader: ${reason}`, undefined, { cause });
    }
  }
}
