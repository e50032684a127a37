import { createHash } from 'node:crypto';
import type { TermIndex } from '../../protocol/term-index.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine, StateMachineEvents } from '../../statemachine/types.js';
import { SimInode } from './disk/sim-inode.js';
import type { SimMember } from './sim-member.js';

interface FoundFile {
  readonly path: string;
  readonly content: Uint8Array;
}

/**
 * The files of a server's newest snapshot, with its retry cache results. Other files are left out
 * because they have no checksum of their own. Undefined if the snapshot is missing or corrupt.
 */
function filesOf({ id, disk, division }: SimMember):
  | {
      readonly at: TermIndex;
      readonly files: readonly FoundFile[];
    }
  | undefined {
  const snapshot = division?.stateMachine.getLatestSnapshot();
  if (snapshot === undefined) return undefined;
  const { term, index } = snapshot.termIndex;
  const outcomes = `/current/retry-cache.${term}_${index}`;
  const paths = snapshot.files.map(({ path }) => path);
  const files = [...disk.tree.files()]
    .filter(([path, node]) => {
      const isWanted = path.endsWith(outcomes) || paths.some((one) => path.startsWith(one));
      return isWanted && node instanceof SimInode;
    })
    .map(([path, node]) => ({ path: path.slice(id.length + 1), content: node.content.slice() }));
  for (const { path, digest } of snapshot.files) {
    const content = files.find((file) => `/${id}${file.path}` === path)?.content;
    if (content === undefined) return undefined;
    const actual = createHash('md5').update(content).digest();
    if (digest !== undefined && !actual.equals(digest)) return undefined;
  }
  return { at: snapshot.termIndex, files };
}

async function put(fs: VirtualFileSystem, path: string, content: Uint8Array): Promise<void> {
  const temporary = `${path}.fetched`;
  const file = await fs.open(temporary, 'w');
  try {
    await file.writev([content], 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await fs.rename(temporary, path);
  await fs.syncDirectory(path.slice(0, path.lastIndexOf('/')));
}

/**
 * Makes a state machine fetch snapshots from other servers itself, as those with large state do.
 * The leader only notifies it.
 */
export function fetchSnapshots(
  machine: StateMachine,
  id: string,
  fs: VirtualFileSystem,
  members: () => readonly SimMember[],
): StateMachine {
  const events: StateMachineEvents = machine.events ?? {};
  if (machine.events === undefined) Object.defineProperty(machine, 'events', { value: events });
  events.notifyInstallSnapshotFromLeader = async () => {
    const found = members().flatMap((member) => (member.id === id ? [] : (filesOf(member) ?? [])));
    const [newest] = found.sort((a, b) => b.at.index - a.at.index);
    // A crash during the replacement of its own snapshot would leave this server without a state.
    if (newest?.at.index === machine.getLatestSnapshot()?.termIndex.index) return newest?.at;
    // The retry cache results, in `current`, go first; then each file goes before its checksum.
    const files = [...(newest?.files ?? [])].sort((a, b) => (a.path < b.path ? -1 : 1));
    // An existing file may have different content, and therefore a different checksum.
    for (const { path } of [...files].reverse()) {
      if (await fs.exists(`/${id}${path}`)) await fs.unlink(`/${id}${path}`);
    }
    for (const { path, content } of files) await put(fs, `/${id}${path}`, content);
    return newest?.at;
  };
  return machine;
}
