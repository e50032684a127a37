import type { Command } from 'commander';
import { escaped, printable } from '../../common/printable.js';
import { databaseSpaceFinding } from '../../inspect/member-findings.js';
import {
  ReconfigurationTimeoutException,
  SetConfigurationException,
} from '../../protocol/exceptions.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import { parsePeer } from '../../protocol/peer-syntax.js';
import { CliError, lineOf } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import { PEER_FORM } from '../members.js';
import {
  addGroupOptions,
  type GroupOptions,
  GroupSession,
  type GroupView,
  type Members,
  memberNamed,
} from '../membership/group-session.js';
import { parsedBy } from '../options.js';
import { addResyncCommand } from './member-resync.js';

/** The members that a command wants, given the current ones. Throws CliError to refuse. */
type Plan = (current: Members) => Members;

const NEW_SERVER = `the new server, started with --join: ${PEER_FORM}`;
/** A server that has just started may be too slow for the leader, which then changes nothing. */
const ATTEMPTS = 3;
const MEMBER = "the member's id or address";

/** `kontiki member`: lists and changes the members of a running group. */
export function addMemberCommand(program: Command, io: ConsoleIo): void {
  const member = program.command('member');
  const add = (name: string, text: string) =>
    addGroupOptions(member.command(name).description(text));
  add('list', 'print the members with their roles and addresses').action(
    async (options: GroupOptions) => {
      io.out.write(tableOf(await new GroupSession(options, io).view()));
    },
  );
  add('add', 'add a server, and wait until it has caught up')
    .argument('<server>', NEW_SERVER, parsedBy(parsePeer))
    .option('--listener', 'add it without a vote; `member promote` gives it one')
    .action((peer: RaftPeer, options: GroupOptions & { readonly listener?: boolean }) =>
      change(options, io, (current) => withPeer(current, peer, options.listener === true)),
    );
  add('remove', 'remove a member; stop its server afterwards')
    .argument('<member>', MEMBER)
    .action((name: string, options: GroupOptions) =>
      change(options, io, (current) => without(current, memberNamed(current, name))),
    );
  add('promote', 'make a listener a voter')
    .argument('<member>', MEMBER)
    .action((name: string, options: GroupOptions) =>
      change(options, io, (current) => {
        const peer = memberNamed(current, name);
        return withPeer(without(current, peer), peer, false);
      }),
    );
  add('replace', 'replace a member, running or lost, by a new server in one step')
    .argument('<member>', MEMBER)
    .argument('<server>', NEW_SERVER, parsedBy(parsePeer))
    .action((name: string, peer: RaftPeer, options: GroupOptions) =>
      change(options, io, (current) => replaced(current, memberNamed(current, name), peer)),
    );
  addResyncCommand(member, io);
}

function without({ voters, listeners }: Members, { id }: RaftPeer): Members {
  const stays = (peer: RaftPeer) => peer.id !== id;
  return { voters: voters.filter(stays), listeners: listeners.filter(stays) };
}

/** Adding a member again, in the same role and at the same address, changes nothing. */
function withPeer(current: Members, peer: RaftPeer, isListener: boolean): Members {
  const { voters, listeners } = current;
  const known = [...voters, ...listeners].find(({ id }) => id === peer.id);
  if (known !== undefined) {
    if (known.address === peer.address && listeners.includes(known) === isListener) return current;
    const role = listeners.includes(known) ? 'listener' : 'voter';
    throw new CliError(`${peer.id} is already a ${role}, at ${known.address}`);
  }
  const added = {
    ...peer,
    startupRole: isListener ? RaftPeerRole.LISTENER : RaftPeerRole.FOLLOWER,
  };
  if (isListener) return { voters, listeners: [...listeners, added] };
  return { voters: [...voters, added], listeners };
}

function replaced(current: Members, old: RaftPeer, peer: RaftPeer): Members {
  if ([...current.voters, ...current.listeners].some(({ id }) => id === peer.id)) {
    throw new CliError(
      `${peer.id} is a member: give the new server a new id, since it lacks the votes and ` +
        'entries that the group remembers under the old one',
    );
  }
  const successor = { ...peer, priority: old.priority };
  return withPeer(without(current, old), successor, current.listeners.includes(old));
}

function isSame(a: Members, b: Members): boolean {
  const idsOf = (peers: readonly RaftPeer[]) => JSON.stringify(peers.map(({ id }) => id).sort());
  return idsOf(a.voters) === idsOf(b.voters) && idsOf(a.listeners) === idsOf(b.listeners);
}

/** A change blocks all writes until a majority of the new voters has stored it. */
function requireMajority(view: GroupView, { voters }: Members, added: readonly RaftPeer[]): void {
  if (voters.length === 0) throw new CliError('a group needs a voter: add another one first');
  const down = voters.filter((peer) => !view.running.has(peer.id) && !added.includes(peer));
  if (2 * down.length < voters.length) return;
  const names = down.map(({ id }) => id).join(', ');
  throw new CliError(
    `the group would have no majority, with no reply from ${names}: ` +
      'start, replace or remove these first. Nothing was changed',
  );
}

/** A leader refuses a copy that would fill its disk, and the new server then never catches up. */
function requireSpaceForCopy({ survey, leaderId }: GroupView): void {
  const leader = survey.members.find(({ peer }) => peer.id === leaderId);
  const values = leader?.info?.diagnostics?.values ?? {};
  const finding = leader && databaseSpaceFinding(leader.peer.id, { ...values, isShortOfSpace: 0 });
  if (finding !== undefined)
    throw new CliError(`the leader ${finding.what}: ${finding.next}. Nothing was changed`);
}

async function change(options: GroupOptions, io: ConsoleIo, plan: Plan): Promise<void> {
  const session = new GroupSession(options, io);
  const view = await session.settledView();
  const wanted = plan(view);
  if (isSame(view, wanted)) io.out.write('nothing to change\n');
  else await apply(session, view, wanted);
  const names = (peers: readonly RaftPeer[]) =>
    peers
      .map(({ id }) => id)
      .sort()
      .join(', ');
  const listeners = wanted.listeners.length === 0 ? '' : `; listeners: ${names(wanted.listeners)}`;
  io.out.write(escaped`voters: ${names(wanted.voters)}${listeners}\n`);
}

async function apply(
  session: GroupSession,
  view: GroupView,
  wanted: Members,
  attempt = 1,
): Promise<void> {
  const before = new Set([...view.voters, ...view.listeners].map(({ id }) => id));
  const added = [...wanted.voters, ...wanted.listeners].filter(({ id }) => !before.has(id));
  requireMajority(view, wanted, added);
  for (const peer of added) await session.waitForStart(view, peer);
  await using client = session.client(view);
  // Some Ratis servers do not report their configuration, so there is nothing to compare.
  const isReported = view.survey.members.some(({ info }) => info?.conf !== undefined);
  try {
    await client.admin().setConfiguration(
      {
        servers: wanted.voters,
        listeners: wanted.listeners,
        mode: isReported ? 'COMPARE_AND_SET' : 'SET_UNCONDITIONALLY',
        currentServers: view.voters,
        currentListeners: view.listeners,
      },
      { signal: session.signal },
    );
  } catch (cause) {
    if (cause instanceof ReconfigurationTimeoutException) requireSpaceForCopy(await session.view());
    if (cause instanceof ReconfigurationTimeoutException && attempt < ATTEMPTS) {
      return await apply(session, view, wanted, attempt + 1);
    }
    // A retry at the next leader fails its comparison if the first attempt took effect.
    const isRefused = cause instanceof SetConfigurationException;
    if (isRefused && isSame(await session.settledView(), wanted)) return;
    throw new CliError(reasonOf(cause, session), undefined, { cause });
  }
}

function reasonOf(error: unknown, { signal, timeoutSeconds }: GroupSession): string {
  if (error === signal.reason) {
    const advice = 'see `kontiki member list`';
    return `the change is not complete after ${timeoutSeconds} s, and may go on; ${advice}`;
  }
  if (!(error instanceof ReconfigurationTimeoutException)) return lineOf(error);
  const advice = 'check that the new server runs, with an empty directory and --join';
  return `${lineOf(error)}; ${advice}, and read its log`;
}

function tableOf(view: GroupView): string {
  const rowOf = (role: string) => (peer: RaftPeer) => {
    const state = view.running.has(peer.id) ? 'up' : 'down';
    const cells = [peer.id, peer.id === view.leaderId ? 'leader' : role, peer.address, state];
    return cells.map(printable);
  };
  const members = [...view.voters.map(rowOf('voter')), ...view.listeners.map(rowOf('listener'))];
  const rows = [['ID', 'ROLE', 'ADDRESS', 'STATE'], ...members.sort()];
  const widthOf = (column: number) => Math.max(...rows.map((row) => row[column]?.length ?? 0));
  const lines = rows.map((row) => row.map((cell, i) => cell.padEnd(widthOf(i))).join('  '));
  if (view.isChanging) lines.push('A change of the members is in progress.');
  return lines.map((line) => `${line.trimEnd()}\n`).join('');
}
