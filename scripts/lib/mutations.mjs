/** Interop tests that must fail on a single wrong byte. */
const STATUSES = { file: 'exceptions', name: 'in the status of a call' };
const REPLIES = { file: 'exceptions', name: 'in a reply' };
const LOG_DUMP = { file: 'one-directory', name: "Java's log dump reads every segment" };
const HAND_OVERS = { file: 'one-directory', name: 'changes hands ten times' };
const LOCK = { file: 'one-directory', name: 'a directory that kontiki has open' };

/** Mutations of wire and disk formats: `from`, which occurs once in a source file, becomes `to`. */
export const MUTATIONS = [
  {
    title: 'the exception class trailer has the wrong name',
    source: 'proto/convert/status-exception.ts',
    from: "'exception-type'",
    to: "'exception-class'",
    test: STATUSES,
  },
  {
    title: 'the exception of a reply has the wrong field number',
    source: 'proto/wire/client-reply.ts',
    from: 'writer.lengthField((m.exceptionCase << 3) | 2, exception)',
    to: 'writer.lengthField(((m.exceptionCase + 1) << 3) | 2, exception)',
    test: REPLIES,
  },
  {
    title: 'an empty stack trace has the wrong serialization version',
    source: 'proto/convert/reply-exception.ts',
    from: "'aced0005",
    to: "'aced0004",
    test: REPLIES,
  },
  {
    title: 'NotReplicatedException has the wrong index',
    source: 'proto/convert/reply-exception.ts',
    from: 'logIndex: toUint64(logIndex)',
    to: 'logIndex: toUint64(logIndex + 1)',
    test: REPLIES,
  },
  {
    title: 'the segment header has the wrong version',
    source: 'storage/log/segment-format.ts',
    from: '0x6f, 0x67, 0x31)',
    to: '0x6f, 0x67, 0x32)',
    test: LOG_DUMP,
  },
  {
    title: 'checksums have the wrong byte order',
    source: 'storage/log/segment-format.ts',
    from: 'target[at] = crc >>> 24;\n  target[at + 1] = (crc >>> 16) & 0xff;',
    to: 'target[at + 1] = crc >>> 24;\n  target[at] = (crc >>> 16) & 0xff;',
    test: LOG_DUMP,
  },
  {
    title: 'the padding after the last record is not all zeros',
    source: 'storage/log/segment-writer.ts',
    from: 'await file.allocate(target);',
    to: 'await file.allocate(target);\n    await file.writev([Uint8Array.of(1)], target - 1);',
    test: LOG_DUMP,
  },
  {
    title: 'the vote has the wrong key in raft-meta',
    source: 'storage/meta/raft-meta.ts',
    from: "formatPropertiesEntry('votedFor',",
    to: "formatPropertiesEntry('votedfor',",
    test: HAND_OVERS,
  },
  {
    title: 'the lock file has the wrong name',
    source: 'storage/meta/storage-root.ts',
    from: "'in_use.lock'",
    to: "'in-use.lock'",
    test: LOCK,
  },
  {
    title: 'the index of a log entry has the wrong field number',
    source: 'proto/wire/log-entry.ts',
    from: 'writer.numberField(0x10, fields.index)',
    to: 'writer.numberField(0x18, fields.index)',
    test: LOG_DUMP,
  },
];

/** A source text with one mutation applied. Throws if the mutation does not apply. */
export function mutated(text, { source, from, to }) {
  if (text.split(from).length !== 2) {
    throw new Error(`${source} does not hold once what is to be changed: ${from}`);
  }
  return text.replace(from, () => to);
}
