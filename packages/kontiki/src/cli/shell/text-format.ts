import type { RaftConfiguration } from '../../protocol/configuration.js';
import { type RaftPeer, roleName } from '../../protocol/peer.js';
import type { CommitInfo, LogInfo } from '../../protocol/requests.js';
import type { TermIndex } from '../../protocol/term-index.js';

const ESCAPES: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
  "'": "\\'",
  '"': '\\"',
};

/** A string in protobuf text format: bytes outside printable ASCII become octal escapes. */
function quoted(text: string): string {
  let result = '';
  for (const byte of new TextEncoder().encode(text)) {
    const char = String.fromCharCode(byte);
    const printable = byte >= 0x20 && byte < 0x7f ? char : `\\${byte.toString(8).padStart(3, '0')}`;
    result += ESCAPES[char] ?? printable;
  }
  return `"${result}"`;
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

function message(name: string, lines: readonly string[]): string[] {
  return [`${name} {`, ...indented(lines), '}'];
}

/** Fields with their default value are left out. */
function textField(name: string, value: string): string[] {
  return value === '' ? [] : [`${name}: ${quoted(value)}`];
}

/** These fields are unsigned: -1, for none, is the largest number. */
function numberField(name: string, value: number): string[] {
  return value === 0 ? [] : [`${name}: ${BigInt.asUintN(64, BigInt(value))}`];
}

function peerLines(peer: RaftPeer): string[] {
  return [
    ...textField('id', peer.id),
    ...textField('address', peer.address),
    ...numberField('priority', peer.priority),
    ...textField('dataStreamAddress', peer.dataStreamAddress),
    ...textField('clientAddress', peer.clientAddress),
    ...textField('adminAddress', peer.adminAddress),
    `startupRole: ${roleName(peer.startupRole)}`,
  ];
}

/** A peer on one line without spaces, as Ratis' log dump prints it (spec: shell 4). */
export function compactPeerText(peer: RaftPeer): string {
  return peerLines(peer).join('').replace(/\s/g, '');
}

function termIndexLines(name: string, value: TermIndex | undefined): string[] {
  if (value === undefined) return [];
  return message(name, [...numberField('term', value.term), ...numberField('index', value.index)]);
}

function toText(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}

/** Commit infos, formatted like a Java list of protobuf messages (spec: shell 3.4). */
export function commitInfosText(infos: readonly CommitInfo[]): string {
  const texts = infos.map(({ server, commitIndex }) =>
    toText([...message('server', peerLines(server)), ...numberField('commitIndex', commitIndex)]),
  );
  return `[${texts.join(', ')}]`;
}

export function logInfoText(info: LogInfo): string {
  return toText([
    ...termIndexLines('lastSnapshot', info.lastSnapshot),
    ...termIndexLines('applied', info.applied),
    ...termIndexLines('committed', info.committed),
    ...termIndexLines('lastEntry', info.lastEntry),
  ]);
}

/** A configuration, formatted as the termless log entry in `raft-meta.conf`. */
export function configurationEntryText({ cur, index }: RaftConfiguration): string {
  const peers = [
    ...cur.voters.flatMap((peer) => message('peers', peerLines(peer))),
    ...cur.listeners.flatMap((peer) => message('listeners', peerLines(peer))),
  ];
  return toText([...numberField('index', index), ...message('configurationEntry', peers)]);
}
