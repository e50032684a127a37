/** Writes an exception as Java serializes it, without a stack trace (spec: wire-netty A4). */

import { Code, FIRST_HANDLE } from './java-exception-reader.js';

export const IO_EXCEPTION = 'java.io.IOException';
export const RATIS_EXCEPTIONS = 'org.apache.ratis.protocol.exceptions';

/** Longer messages are truncated. At three bytes each, this many characters fit a Java string. */
const MESSAGE_MAX_CHARACTERS = 16_000;
const SERIALIZABLE = 0x02;
const HAS_WRITE_METHOD = 0x01;

type Descriptor = readonly [name: string, serialVersionUid: bigint];

const IO_CHAIN: readonly Descriptor[] = [
  [IO_EXCEPTION, 0x6c80_7364_6525_f0abn],
  ['java.lang.Exception', 0xd0fd_1f3e_1a3b_1cc4n],
];
const RAFT_CHAIN: readonly Descriptor[] = [[`${RATIS_EXCEPTIONS}.RaftException`, 1n], ...IO_CHAIN];

function subclassesOf(parents: readonly Descriptor[], uids: Readonly<Record<string, bigint>>) {
  return Object.entries(uids).map(([simpleName, uid]) => {
    const name = `${RATIS_EXCEPTIONS}.${simpleName}`;
    return [name, [[name, uid], ...parents]] as const;
  });
}

/** Each class with its superclasses. The ids are the same in Ratis 3.1.3, 3.2.1 and 3.3.0. */
const CHAINS = new Map<string, readonly Descriptor[]>([
  [IO_EXCEPTION, IO_CHAIN],
  ...subclassesOf(IO_CHAIN, { AlreadyExistsException: 1n, TimeoutIOException: 1n }),
  ...subclassesOf(RAFT_CHAIN, {
    AlreadyClosedException: -6162068673772663898n,
    GroupMismatchException: 1139380056948584458n,
    LeaderSteppingDownException: 9165938868667412145n,
    ReadException: 4213635653279846915n,
    ReadIndexException: 6186161310078800528n,
    ReconfigurationInProgressException: -1478605546276671404n,
    ReconfigurationTimeoutException: 7799621269249170962n,
    ResourceUnavailableException: 8649657412033967801n,
    ServerNotReadyException: 6632231380906127040n,
    SetConfigurationException: 5819091849788056996n,
    StaleReadException: 1946375892387500923n,
    StreamException: 5267149371304356773n,
    TransferLeadershipException: 8586566865207477536n,
  }),
]);

const THROWABLE_FIELDS = [
  ['cause', 'Ljava/lang/Throwable;'],
  ['detailMessage', 'Ljava/lang/String;'],
  ['stackTrace', '[Ljava/lang/StackTraceElement;'],
  ['suppressedExceptions', 'Ljava/util/List;'],
] as const;

function bigEndian(value: bigint | number, sizeBytes: number): number[] {
  return Array.from({ length: sizeBytes }, (_, i) =>
    Number((BigInt(value) >> BigInt(8 * (sizeBytes - 1 - i))) & 0xffn),
  );
}

/** The length and the text in modified UTF-8. */
function text(value: string): number[] {
  const bytes: number[] = [];
  for (let i = 0; i < value.length; i++) {
    const unit = value.charCodeAt(i);
    if (unit > 0 && unit < 0x80) bytes.push(unit);
    else if (unit < 0x800) bytes.push(0xc0 | (unit >> 6), 0x80 | (unit & 0x3f));
    else bytes.push(0xe0 | (unit >> 12), 0x80 | ((unit >> 6) & 0x3f), 0x80 | (unit & 0x3f));
  }
  return [...bigEndian(bytes.length, 2), ...bytes];
}

function descriptor([name, uid]: Descriptor, flags = SERIALIZABLE, fields: number[][] = []) {
  const head = [Code.CLASS_DESCRIPTOR, ...text(name), ...bigEndian(uid, 8), flags];
  return [...head, ...bigEndian(fields.length, 2), ...fields.flat(), Code.END_BLOCK];
}

const THROWABLE = descriptor(
  ['java.lang.Throwable', 0xd5c6_3527_3977_b8cbn],
  SERIALIZABLE | HAS_WRITE_METHOD,
  THROWABLE_FIELDS.map(([name, type]) => [
    type.charCodeAt(0),
    ...text(name),
    Code.STRING,
    ...text(type),
  ]),
);

/** An empty stack trace, no suppressed exceptions, and the end of the object. */
const AFTER_MESSAGE = [
  Code.ARRAY,
  ...descriptor(['[Ljava.lang.StackTraceElement;', 0x0246_2a3c_3cfd_2239n]),
  ...[Code.NULL, ...bigEndian(0, 4)],
  Code.OBJECT,
  ...descriptor(['java.util.Collections$EmptyList', 0x7ab8_17b4_3ca7_9eden]),
  ...[Code.NULL, Code.END_BLOCK],
];

/** Whether `writeJavaException` keeps the class. */
export function isSerializable(javaClass: string): boolean {
  return CHAINS.has(javaClass);
}

/** Any class that is not serializable becomes an IOException, which Ratis' client demands. */
export function writeJavaException(javaClass: string, message: string): Uint8Array {
  const chain = CHAINS.get(javaClass) ?? IO_CHAIN;
  // The descriptors and the type names of the fields have the handles before the object's.
  const ownHandle = FIRST_HANDLE + chain.length + 1 + THROWABLE_FIELDS.length;
  return Uint8Array.from([
    ...[0xac, 0xed, 0x00, 0x05, Code.OBJECT],
    ...chain.flatMap((one) => descriptor(one)),
    ...[...THROWABLE, Code.NULL],
    // An exception without a cause has itself as the cause.
    ...[Code.REFERENCE, ...bigEndian(ownHandle, 4)],
    ...[Code.STRING, ...text(message.slice(0, MESSAGE_MAX_CHARACTERS))],
    ...AFTER_MESSAGE,
  ]);
}
