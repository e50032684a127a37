import type { Command } from 'commander';
import type { RaftClient } from '../../client/raft-client.js';
import { escaped } from '../../common/printable.js';
import { comparedIndexOf, differenceOf } from '../../inspect/reported.js';
import { IllegalArgumentException } from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { BEFORE_RESYNC } from '../../storage/snapshot/snapshot-swap.js';
import { CliError, lineOf } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import {
  addGroupOptions,
  type GroupOptions,
  GroupSession,
  type GroupView,
  memberNamed,
} from '../membership/group-session.js';
import { transferTo } from './leader.js';

interface ResyncOptions extends GroupOptions {
  readonly from?: string;
}

/** A large state takes long to copy. */
const TIMEOUT_SECONDS = 3600;

/** `kontiki member resync`: replaces the state of a member that differs. */
export function addResyncCommand(member: Command, io: ConsoleIo): void {
  const command = member
    .command('resync')
    .description("replace a member's state with that of the others, while it runs")
    .argument('<member>', "the member's id or address")
    .option('--from <member>', 'the voter whose state to take; default: one of the majority');
  addGroupOptions(command, TIMEOUT_SECONDS).action((name: string, options: ResyncOptions) =>
    resync(name, options, io),
  );
}

function sourceFor(id: RaftPeerId, view: GroupView, from: string | undefined): RaftPeerId {
  const others = view.voters.map((peer) => peer.id).filter((other) => other !== id);
  if (from !== undefined) {
    const source = memberNamed(view, from).id;
    if (others.includes(source)) return source;
    throw new CliError(`--from must name a voter other than ${id}`);
  }
  if (differenceOf(view.survey, id) === undefined) {
    throw new CliError(
      `the state of ${id} is not known to differ. To replace it all the same, ` +
        'name the source with --from',
    );
  }
  const agreeing = others.filter((other) => differenceOf(view.survey, other) === undefined);
  const source =
    agreeing.find((other) => other === view.leaderId) ??
    agreeing.find((other) => view.running.has(other));
  if (source !== undefined && differenceOf(view.survey, id) === 'outvoted') return source;
  throw new CliError(
    'no running member has the state of a majority: start all members, or name ' +
      'the one to copy with --from',
  );
}

function requireReports(id: RaftPeerId, { running, survey }: GroupView): void {
  if (!running.has(id))
    throw new CliError(
      `${id} does not serve the group: start it, or use \`kontiki member replace\``,
    );
  if (comparedIndexOf(survey.members.find(({ peer }) => peer.id === id)) !== undefined) return;
  throw new CliError(
    `${id} runs Ratis, a release up to 0.3.0, or a state machine without digests: use ` +
      '`kontiki member replace`',
  );
}

/** A member that differs refuses the leadership until it is named as its own source. */
async function allowToLead(id: RaftPeerId, client: RaftClient, session: GroupSession) {
  try {
    await client.snapshotManagement(id).replaceState(id, 0, session.signal);
  } catch (error) {
    // A member that may lead anyway refuses this, as does a raw state machine or release 0.4.0.
    if (!(error instanceof IllegalArgumentException)) throw error;
  }
}

async function resync(name: string, options: ResyncOptions, io: ConsoleIo): Promise<void> {
  const session = new GroupSession(options, io);
  const view = await session.settledView();
  const { id } = memberNamed(view, name);
  requireReports(id, view);
  const source = sourceFor(id, view, options.from);
  requireReports(source, view);
  await using client = session.client(view);
  if (differenceOf(view.survey, source) !== undefined) await allowToLead(source, client, session);
  // Only a leader sends snapshots.
  await transferTo(source, view, session);
  try {
    const api = client.snapshotManagement(id);
    const { logIndex } = await api.replaceState(
      source,
      Math.ceil(1000 * options.timeout),
      session.signal,
    );
    io.out.write(escaped`${id} has the state of ${source} at entry ${String(logIndex)}\n`);
    io.out.write(
      `its old snapshots or database are in ${BEFORE_RESYNC}, in the group's directory\n`,
    );
  } catch (cause) {
    const reason = session.signal.aborted
      ? `it took more than ${options.timeout} s`
      : lineOf(cause);
    throw new CliError(`${reason}; see \`kontiki status\`, and try again`, undefined, { cause });
  }
}
