import { messageOf } from '../../common/errors.js';
import type { TermIndex } from '../../protocol/term-index.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { digestFile, MD5_SUFFIX, parseMd5Line } from '../../statemachine/md5.js';
import { parseSnapshotFileName } from '../../statemachine/simple-snapshot-storage.js';
import {
  listSnapshotDirectory,
  parseSnapshotDirectoryName,
} from '../../statemachine/snapshot-directory.js';
import { basename, join } from '../../storage/paths.js';

/** A snapshot file in the state machine's directory (spec: storage 10.1). */
export interface SnapshotReport {
  readonly name: string;
  readonly termIndex: TermIndex;
  readonly sizeBytes: number;
  /** The result of the MD5 check. A corrupt MD5 file counts as missing. */
  readonly digest: 'matches' | 'differs' | 'missing';
}

async function digestState(
  fs: VirtualFileSystem,
  path: string,
  name: string,
): Promise<SnapshotReport['digest']> {
  if (!(await fs.exists(path + MD5_SUFFIX))) return 'missing';
  const line = new TextDecoder().decode(await fs.readFile(path + MD5_SUFFIX));
  const expected = parseMd5Line(line, name);
  if (expected === undefined) return 'missing';
  const found = await digestFile(fs, path);
  return found.every((byte, i) => byte === expected[i]) ? 'matches' : 'differs';
}

/** Inspects one snapshot file. Rejects with the file system's error. */
export async function inspectSnapshot(
  fs: VirtualFileSystem,
  directory: string,
  name: string,
  termIndex: TermIndex,
): Promise<SnapshotReport> {
  const path = join(directory, name);
  const { sizeBytes } = await fs.stat(path);
  return { name, termIndex, sizeBytes, digest: await digestState(fs, path, name) };
}

/** Inspects all snapshots in a directory, oldest first, and reports problems to `onProblem`. */
export async function inspectSnapshots(
  fs: VirtualFileSystem,
  directory: string,
  onProblem: (text: string) => void,
): Promise<SnapshotReport[]> {
  if (!(await fs.exists(directory))) return [];
  const reports: SnapshotReport[] = [];
  for (const { name, isDirectory } of await fs.list(directory)) {
    const termIndex = isDirectory ? parseSnapshotDirectoryName(name) : parseSnapshotFileName(name);
    if (termIndex === undefined) continue;
    const path = join(directory, name);
    if (isDirectory) {
      reports.push({ name, termIndex, ...(await inspectDirectory(fs, path, onProblem)) });
      continue;
    }
    try {
      const report = await inspectSnapshot(fs, directory, name, termIndex);
      if (report.digest === 'differs') onProblem(`${path} does not match its MD5 file`);
      if (report.digest === 'missing' && (await fs.exists(path + MD5_SUFFIX))) {
        onProblem(`${path + MD5_SUFFIX} is corrupt: the snapshot will be loaded unverified`);
      }
      reports.push(report);
    } catch (error) {
      onProblem(`${path} can't be read: ${messageOf(error)}`);
    }
  }
  return reports.sort((a, b) => a.termIndex.index - b.termIndex.index);
}

/** Verifies every file of a multi-file snapshot. */
async function inspectDirectory(
  fs: VirtualFileSystem,
  directory: string,
  onProblem: (text: string) => void,
): Promise<Pick<SnapshotReport, 'sizeBytes' | 'digest'>> {
  const states = new Set<SnapshotReport['digest']>();
  let sizeBytes = 0;
  try {
    for (const file of await listSnapshotDirectory(fs, directory)) {
      const state = await digestState(fs, file.path, basename(file.path));
      if (state === 'differs') onProblem(`${file.path} does not match its MD5 file`);
      states.add(state);
      sizeBytes += file.sizeBytes;
    }
  } catch (error) {
    onProblem(`${directory} cannot be read: ${messageOf(error)}`);
    states.add('differs');
  }
  if (states.has('differs')) return { sizeBytes, digest: 'differs' };
  return { sizeBytes, digest: states.has('missing') ? 'missing' : 'matches' };
}
