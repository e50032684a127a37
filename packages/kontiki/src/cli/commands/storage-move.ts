import { printable } from '../../common/printable.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { nodeFileSystem } from '../../runtime/index.js';
import { type MovedMember, moveGroup, planMove } from '../../server/offline/index.js';
import { CliError } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import { groupDirectoryOf } from '../group-directory.js';
import { giveToOwner } from './storage-owner.js';

export interface MoveOptions {
  readonly peers: readonly RaftPeer[];
  readonly yes?: boolean;
}

const NEXT =
  'Repeat this with the same list for every member; then start them with the new --peers.\n';

function addressesText(peer: RaftPeer): string {
  const { address, dataStreamAddress, clientAddress, adminAddress } = peer;
  const others = { 'data stream': dataStreamAddress, clients: clientAddress, admin: adminAddress };
  const named = Object.entries(others).filter(([, value]) => value !== '');
  return [address, ...named.map(([name, value]) => `(${name} ${value})`)].join(' ');
}

function memberLine({ before, after }: MovedMember): string {
  const [from, to] = [addressesText(before), addressesText(after)];
  return from === to ? `${before.id} stays at ${from}` : `${before.id} moves from ${from} to ${to}`;
}

/** `kontiki storage move`: new addresses for members, in the directory of one stopped server. */
export async function runMove(
  directory: string,
  { peers, yes }: MoveOptions,
  io: ConsoleIo,
): Promise<void> {
  const root = groupDirectoryOf(directory);
  const run = yes === true ? moveGroup : planMove;
  const { members, unknownIds, files } = await run(root, peers, { fs: nodeFileSystem() });
  const unknown = unknownIds.map((id) => `${id} is not a member here, and is not added`);
  for (const line of [...members.map(memberLine), ...unknown]) io.out.write(`${printable(line)}\n`);
  if (yes !== true) throw new CliError('nothing was changed; pass --yes to proceed');
  await giveToOwner(root);
  const done = files.length === 0 ? 'Nothing was left to change.' : `Rewrote ${files.join(', ')}.`;
  io.out.write(`${done}\n${NEXT}`);
}
