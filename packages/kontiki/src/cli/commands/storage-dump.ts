import { stat } from 'node:fs/promises';
import { escaped, printable } from '../../common/printable.js';
import { commitIndexOf, configurationOf, stateMachineBodyOf } from '../../proto/wire/index.js';
import { EntryKind, type LogEntry } from '../../proto/wire/types.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { nodeFileSystem } from '../../runtime/index.js';
import { readSegment } from '../../server/offline/index.js';
import { CliError } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import { groupDirectoryOf } from '../group-directory.js';
import { compactPeerText } from '../shell/text-format.js';
import { filesOfGroup, nonSegmentContentOf } from './storage-files.js';
import { configurationFields, dumpLine } from './storage-json.js';

export interface DumpOptions {
  readonly json?: boolean;
}

const NAMES: Readonly<Record<EntryKind, string>> = {
  [EntryKind.NONE]: 'LOGENTRYBODY_NOT_SET',
  [EntryKind.CONFIGURATION]: 'CONFIGURATIONENTRY',
  [EntryKind.STATE_MACHINE]: 'STATEMACHINELOGENTRY',
  [EntryKind.METADATA]: 'METADATAENTRY',
};

function peersText(peers: readonly RaftPeer[] = []): string {
  return peers.map(compactPeerText).join(', ');
}

/** An entry as Ratis' log dump prints it (spec: shell 4). */
function entryText(entry: LogEntry): string {
  const head = `(t:${entry.term}, i:${entry.index}), ${NAMES[entry.kind]}`;
  if (entry.kind === EntryKind.METADATA) return `${head}(c:${commitIndexOf(entry)})`;
  if (entry.kind === EntryKind.CONFIGURATION) {
    const { cur, old } = configurationOf(entry);
    return `${head}(current:${peersText(cur.voters)}, old:${peersText(old?.voters)})`;
  }
  if (entry.kind !== EntryKind.STATE_MACHINE) return head;
  const { type, logData } = stateMachineBodyOf(entry);
  const full = entry.hasData ? entry.fullSizeBytes : 0;
  return (
    `${head}, ${type === 0 ? 'WRITE' : 'DATASTREAM'}: logData.size=${logData.length}, ` +
    `stateMachineData.size=0, logEntryProtoSerializedSize=${full}`
  );
}

/** An entry as an object: log data as base64. */
function entryFields(entry: LogEntry): object {
  const { term, index } = entry;
  if (entry.kind === EntryKind.METADATA) {
    return { term, index, kind: 'metadata', commitIndex: commitIndexOf(entry) };
  }
  if (entry.kind === EntryKind.CONFIGURATION) {
    return { term, index, kind: 'configuration', ...configurationFields(configurationOf(entry)) };
  }
  if (entry.kind !== EntryKind.STATE_MACHINE) return { term, index, kind: 'none' };
  const { type, logData, clientId, callId } = stateMachineBodyOf(entry);
  return {
    term,
    index,
    kind: type === 0 ? 'write' : 'dataStream',
    clientId: Buffer.from(clientId).toString('hex'),
    callId: typeof callId === 'bigint' ? String(callId) : callId,
    logData: Buffer.from(logData).toString('base64'),
    ...(entry.hasData ? { fullSizeBytes: entry.fullSizeBytes } : {}),
  };
}

/**
 * `kontiki storage dump`: prints one file, or all files of a group: term and vote, configuration,
 * snapshots and log entries.
 */
export async function runDump(path: string, options: DumpOptions, io: ConsoleIo): Promise<void> {
  const named = groupDirectoryOf(path);
  const isDirectory = (await stat(named)).isDirectory();
  for (const file of isDirectory ? await filesOfGroup(named) : [named]) {
    const content = await nonSegmentContentOf(file);
    if (content === undefined) await dumpSegment(file, options, io);
    else if (options.json === true) io.out.write(dumpLine(content.fields));
    else io.out.write(`file path is ${printable(file)}\n${content.text}`);
  }
}

async function dumpSegment(path: string, options: DumpOptions, io: ConsoleIo): Promise<void> {
  const asJson = options.json === true;
  const count: Record<EntryKind, number> = [0, 0, 0, 0];
  let total = 0;
  const print = (line: string) => io.out.write(escaped`${line}\n`);
  if (!asJson) {
    print(`file path is ${path}`);
    print(`Processing Raft Log file: ${path} size:${(await stat(path)).size}`);
  }
  const end = await readSegment(path, {
    fs: nodeFileSystem(),
    onEntry: (entry) => {
      total += 1;
      count[entry.kind] += 1;
      if (asJson) io.out.write(dumpLine(entryFields(entry)));
      else print(entryText(entry));
    },
  });
  if (end.corruption !== undefined) throw new CliError(end.corruption.message);
  if (asJson) return;
  print(`Num Total Entries: ${total}`);
  print(`Num Conf Entries: ${count[EntryKind.CONFIGURATION]}`);
  print(`Num Metadata Entries: ${count[EntryKind.METADATA]}`);
  print(`Num StateMachineEntries Entries: ${count[EntryKind.STATE_MACHINE]}`);
  print(`Num Invalid Entries: ${count[EntryKind.NONE]}`);
}
