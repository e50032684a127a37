import { readdir, readFile } from 'node:fs/promises';
import { messageOf } from '../../common/errors.js';
import { escaped } from '../../common/printable.js';
import { configurationOf, parseStoredEntry } from '../../proto/wire/index.js';
import { EntryKind } from '../../proto/wire/types.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { nodeFileSystem } from '../../runtime/index.js';
import { inspectSnapshot } from '../../server/offline/index.js';
import { parseSnapshotFileName } from '../../statemachine/simple-snapshot-storage.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import { parseSegmentName } from '../../storage/log/segment-format.js';
import { checkedEntryOf } from '../../storage/meta/configuration-checksum.js';
import { decodeMetadata, META_FILE } from '../../storage/meta/raft-meta.js';
import { CONFIGURATION_FILE } from '../../storage/meta/raft-meta-conf.js';
import { basename, dirname, join } from '../../storage/paths.js';
import { CliError } from '../cli-error.js';
import { configurationEntryText } from '../shell/text-format.js';
import { configurationFields } from './storage-json.js';

/** The content of a file other than a log segment, as text and as JSON fields. */
export interface FileContent {
  readonly text: string;
  readonly fields: object;
}

/** Names in a folder, or none when it is missing. */
async function namesIn(folder: string): Promise<string[]> {
  return await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
}

/**
 * The files of a group in the order in which a starting server reads them: term and vote,
 * configuration, snapshots, segments. `path` is the group directory or its `current`. Throws
 * CliError if there are none.
 */
export async function filesOfGroup(path: string): Promise<string[]> {
  const current = (await namesIn(join(path, 'current'))).length > 0 ? join(path, 'current') : path;
  const names = await namesIn(current);
  const segments = names.flatMap((name) => parseSegmentName(name) ?? []);
  segments.sort((a, b) => a.startIndex - b.startIndex);
  const machine = join(dirname(current), 'sm');
  const files = [
    ...[META_FILE, CONFIGURATION_FILE]
      .filter((name) => names.includes(name))
      .map((name) => join(current, name)),
    ...(await namesIn(machine))
      .filter((name) => parseSnapshotFileName(name) !== undefined)
      .map((name) => join(machine, name)),
    ...segments.map(({ name }) => join(current, name)),
  ];
  if (files.length === 0) throw new CliError(`${path} contains no group files`);
  return files;
}

async function metadataContent(path: string): Promise<FileContent> {
  const { term, votedFor = null } = decodeMetadata(path, await readFile(path));
  const vote = votedFor === null ? '' : escaped`votedFor: ${votedFor}\n`;
  return { text: `term: ${term}\n${vote}`, fields: { kind: 'raftMeta', term, votedFor } };
}

function parseConfiguration(path: string, content: Uint8Array): RaftConfiguration {
  try {
    const entry = parseStoredEntry(checkedEntryOf(content));
    if (entry.kind === EntryKind.CONFIGURATION) return configurationOf(entry);
  } catch (error) {
    throw new StorageCorruptedError(path, undefined, messageOf(error), error);
  }
  throw new StorageCorruptedError(path, undefined, 'it holds no configuration');
}

async function configurationContent(path: string): Promise<FileContent> {
  const configuration = parseConfiguration(path, await readFile(path));
  return {
    text: configurationEntryText(configuration),
    fields: { kind: 'raftMetaConf', ...configurationFields(configuration) },
  };
}

async function snapshotContent(path: string, termIndex: TermIndex): Promise<FileContent> {
  const fs = nodeFileSystem();
  const report = inspectSnapshot(fs, dirname(path), basename(path), termIndex);
  const { sizeBytes, digest } = await report.catch((cause: unknown) => {
    throw new CliError(`${path} can't be read: ${messageOf(cause)}`, undefined, { cause });
  });
  const { term, index } = termIndex;
  return {
    text: `(t:${term}, i:${index}), ${sizeBytes} bytes, MD5 ${digest}\n`,
    fields: { kind: 'snapshot', term, index, sizeBytes, digest },
  };
}

/** The content of a metadata or snapshot file; undefined for segments and unknown names. */
export async function nonSegmentContentOf(path: string): Promise<FileContent | undefined> {
  const name = basename(path);
  if (name === META_FILE) return await metadataContent(path);
  // Also matches copies, whose names have a prefix or suffix.
  if (name.includes(CONFIGURATION_FILE)) return await configurationContent(path);
  const termIndex = parseSnapshotFileName(name);
  return termIndex === undefined ? undefined : await snapshotContent(path, termIndex);
}
