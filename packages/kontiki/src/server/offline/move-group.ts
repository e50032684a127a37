import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { InvalidArgumentError, messageOf } from '../../common/errors.js';
import { LogEntryProtoSchema } from '../../proto/gen/ratis/common/log_pb.js';
import { parseStoredEntry } from '../../proto/wire/index.js';
import { EntryKind } from '../../proto/wire/types.js';
import { allPeers } from '../../protocol/configuration.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { StorageCorruptedError, StorageUnavailableError } from '../../storage/errors.js';
import { HEADER_BYTES, recordFrame } from '../../storage/log/segment-format.js';
import { SYNC_FAILURE_MARKER } from '../../storage/log/sync-failure-marker.js';
import { checkedEntryOf, withChecksum } from '../../storage/meta/configuration-checksum.js';
import {
  CONFIGURATION_FILE,
  SNAPSHOT_CONFIGURATION_FILE,
} from '../../storage/meta/raft-meta-conf.js';
import { join } from '../../storage/paths.js';
import { type InspectOptions, inspectStorage, type StorageReport } from './inspect-storage.js';
import { whileLocked } from './locked.js';
import { type FilePatch, patchFile } from './patch-file.js';
import { readSegment } from './read-segment.js';

/** A member of the newest configuration, before and after a move. */
export interface MovedMember {
  readonly before: RaftPeer;
  readonly after: RaftPeer;
}

export interface MovePlan {
  readonly members: readonly MovedMember[];
  /** Ids that were given, but are not in the newest configuration of this directory. */
  readonly unknownIds: readonly string[];
  /** Names of the files in `current/` that change, in the order in which they do. */
  readonly files: readonly string[];
}

interface ConfigurationPatch extends FilePatch {
  /** Log index of the newest configuration that changes in this file. */
  readonly index: number;
}

type Addresses = ReadonlyMap<string, RaftPeer>;

/** Does not look like a segment, as `log_inprogress_7.tmp` would. */
const TEMPORARY_FILE = 'move.tmp';

/** Returns what `moveGroup` would do, without changing anything. Rejects as `moveGroup` does. */
export async function planMove(
  rootDirectory: string,
  peers: readonly RaftPeer[],
  options: InspectOptions,
): Promise<MovePlan> {
  return (await prepare(rootDirectory, peers, options)).plan;
}

/**
 * Changes members' addresses in the directory of a stopped server: in every configuration entry of
 * the log, and in the files that hold a snapshot's configuration.
 *
 * Ids, roles, priorities, terms and indices are preserved, so quorums are unchanged however many
 * files or directories have been moved so far. Each file is replaced atomically, and a second run
 * completes an interrupted one. The configuration in force changes last; until then, a starting
 * server warns that its addresses differ.
 *
 * Rejects with StorageLockedError if a server is running, StorageCorruptedError if the directory
 * has problems, and InvalidArgumentError if `peers` names no member or gives two the same address.
 */
export function moveGroup(
  rootDirectory: string,
  peers: readonly RaftPeer[],
  options: InspectOptions,
): Promise<MovePlan> {
  const { fs } = options;
  return whileLocked(fs, rootDirectory, 'kontiki storage move', async () => {
    const { plan, patches } = await prepare(rootDirectory, peers, options);
    const current = join(rootDirectory, 'current');
    // An interrupted run may have left a rename that is not durable yet.
    await fs.syncDirectory(current);
    for (const patch of patches) await patchFile(fs, current, patch, TEMPORARY_FILE);
    return plan;
  });
}

async function prepare(
  root: string,
  peers: readonly RaftPeer[],
  options: InspectOptions,
): Promise<{ plan: MovePlan; patches: ConfigurationPatch[] }> {
  const { fs } = options;
  const current = join(root, 'current');
  const report = await inspectStorage(root, options);
  if (!report.canStart || report.problems.length > 0) {
    throw new StorageCorruptedError(root, undefined, report.problems.join('; '));
  }
  // The marker holds a position in the open segment, which a move would shift.
  if (await fs.exists(join(current, SYNC_FAILURE_MARKER))) {
    throw new StorageUnavailableError(
      `an fsync of the log in ${root} has failed: start its server once, stop it, and try again`,
    );
  }
  const addresses = new Map(peers.map((peer) => [peer.id, peer]));
  const members = movedMembers(report, addresses);
  const found = [
    await patchOfFile(fs, current, CONFIGURATION_FILE, addresses),
    await patchOfFile(fs, current, SNAPSHOT_CONFIGURATION_FILE, addresses),
  ];
  for (const { name } of report.segments) {
    found.push(await patchOfSegment(fs, current, name, addresses));
  }
  // The sort is stable, so the log's copy of a configuration, which takes precedence, changes last.
  const patches = found.filter((patch) => patch !== undefined).sort((a, b) => a.index - b.index);
  const unknownIds = [...addresses.keys()].filter((id) => !members.some((m) => m.before.id === id));
  return { plan: { members, unknownIds, files: patches.map(({ name }) => name) }, patches };
}

function addressesOf({ address, dataStreamAddress, clientAddress, adminAddress }: RaftPeer) {
  return { address, dataStreamAddress, clientAddress, adminAddress };
}

function movedMembers(report: StorageReport, addresses: Addresses): MovedMember[] {
  const { configuration, rootDirectory } = report;
  if (configuration === undefined) {
    throw new InvalidArgumentError(
      `${rootDirectory} holds no configuration yet: just start its server with the new addresses`,
    );
  }
  const members = allPeers(configuration).map((before) => {
    return { before, after: { ...before, ...addressesOf(addresses.get(before.id) ?? before) } };
  });
  if (!members.some(({ before }) => addresses.has(before.id))) {
    const names = members.map(({ before }) => before.id).join(', ');
    throw new InvalidArgumentError(
      `the list names none of the members ${names}: ids cannot change`,
    );
  }
  const idByAddress = new Map<string, string>();
  for (const { id, address } of members.map(({ after }) => after)) {
    const other = idByAddress.get(address);
    if (other !== undefined) {
      throw new InvalidArgumentError(
        `${other} and ${id} would both have the address ${address}: give each its own`,
      );
    }
    idByAddress.set(address, id);
  }
  return members;
}

/** Returns a configuration entry with only its addresses replaced, or undefined if none changes. */
function movedEntry(stored: Uint8Array, addresses: Addresses): Uint8Array | undefined {
  const entry = fromBinary(LogEntryProtoSchema, stored);
  if (entry.LogEntryBody.case !== 'configurationEntry') return undefined;
  const before = toBinary(LogEntryProtoSchema, entry);
  const { peers, oldPeers, listeners, oldListeners } = entry.LogEntryBody.value;
  for (const peer of [...peers, ...oldPeers, ...listeners, ...oldListeners]) {
    const moved = addresses.get(new TextDecoder().decode(peer.id));
    if (moved !== undefined) Object.assign(peer, addressesOf(moved));
  }
  const after = toBinary(LogEntryProtoSchema, entry);
  return Buffer.compare(before, after) === 0 ? undefined : after;
}

/** Builds the patch for a file that holds one configuration entry, if the file exists. */
async function patchOfFile(
  fs: VirtualFileSystem,
  directory: string,
  name: string,
  addresses: Addresses,
): Promise<ConfigurationPatch | undefined> {
  const path = join(directory, name);
  if (!(await fs.exists(path))) return undefined;
  const stored = await fs.readFile(path);
  let entry: Uint8Array;
  try {
    entry = checkedEntryOf(stored);
  } catch (error) {
    throw new StorageCorruptedError(path, undefined, messageOf(error), error);
  }
  const { index } = parseStoredEntry(entry);
  const moved = movedEntry(entry, addresses);
  if (moved === undefined) return undefined;
  const content = entry.length < stored.length ? withChecksum(moved) : moved;
  const sizeBytes = stored.length;
  return { name, index, sizeBytes, replacements: [{ position: 0, sizeBytes, content }] };
}

/** Drops any bytes after the last complete record, which a startup would truncate anyway. */
async function patchOfSegment(
  fs: VirtualFileSystem,
  directory: string,
  name: string,
  addresses: Addresses,
): Promise<ConfigurationPatch | undefined> {
  const replacements: FilePatch['replacements'][number][] = [];
  let position = HEADER_BYTES;
  let index = -1;
  const { totalBytes } = await readSegment(join(directory, name), {
    fs,
    onEntry: (entry, sizeBytes) => {
      const isConfiguration = entry.kind === EntryKind.CONFIGURATION;
      const moved = isConfiguration ? movedEntry(entry.stored, addresses) : undefined;
      if (moved !== undefined) {
        const { head, tail } = recordFrame(moved);
        replacements.push({ position, sizeBytes, content: Buffer.concat([head, moved, tail]) });
        index = entry.index;
      }
      position += sizeBytes;
    },
  });
  if (replacements.length === 0) return undefined;
  return { name, index, sizeBytes: totalBytes, replacements };
}
