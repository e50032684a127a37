/** Streams objects as a ZIP file, without compression. Only its directory is held in memory. */
import { setImmediate } from 'node:timers/promises';
import { makeZip } from 'client-zip';
import { ConsoleError } from '../errors.js';
import { folded, NameClashes } from './name-clashes.js';
import type { ArchiveEntry } from './source.js';

/** What the directory may take, and about what it takes for each entry besides its name. */
const MAX_DIRECTORY_BYTES = 128 * 1024 * 1024;
const ENTRY_BYTES = 512;
/** A directory up to this size takes nothing from the memory that archives share. */
const SMALL_DIRECTORY_BYTES = 256 * 1024;
const MAX_NAMED_PROBLEMS = 1000;
const CHUNK_BYTES = 32 * 1024;
const REPORT = 'KONTIKI-LEFT-OUT.txt';
/** When it is unpacked, such a name could leave its folder. Windows drops trailing spaces. */
const UNSAFE_NAME = /(^|\/)(\.{1,2} *)?\/|(^|\/)\.{1,2} *$|^[a-z]:|[\\\p{Cc}]/iu;

type Input = { name: string; lastModified?: Date } & (
  | { input: AsyncIterable<Uint8Array> }
  | { input: string }
  | object
);

async function* inputsOf(
  entries: AsyncIterable<ArchiveEntry>,
  prefix: string,
  hold: (bytes: number) => void,
): AsyncGenerator<Input> {
  const lines: string[] = [];
  let problems = 0;
  let heldBytes = 0;
  const clashes = new NameClashes();
  for await (const entry of entries) {
    const name = entry.key.slice(prefix.length);
    const isFolder = name.endsWith('/');
    if (heldBytes + clashes.heldBytes > MAX_DIRECTORY_BYTES) {
      lines.push(
        `${JSON.stringify(name)} and all after it: the archive is full. Download smaller folders.`,
      );
      break;
    }
    if (
      'problem' in entry ||
      UNSAFE_NAME.test(name) ||
      folded(name) === folded(REPORT) ||
      (isFolder && entry.content.size > 0)
    ) {
      const why =
        'problem' in entry ? entry.problem : 'no file can have this name. Download it alone.';
      if (problems++ < MAX_NAMED_PROBLEMS) lines.push(`${JSON.stringify(name)}: ${why}`);
      continue;
    }
    const clash = clashes.add(name);
    if (clash !== undefined && problems++ < MAX_NAMED_PROBLEMS) lines.push(clash);
    heldBytes += ENTRY_BYTES + Buffer.byteLength(name);
    hold(heldBytes + clashes.heldBytes);
    const lastModified = new Date(entry.modifiedMs);
    const reader = isFolder ? undefined : entry.content.read()[Symbol.asyncIterator]();
    try {
      yield {
        name,
        lastModified,
        ...(reader && { input: { [Symbol.asyncIterator]: () => reader } }),
      };
    } finally {
      await reader?.return?.();
    }
  }
  if (problems > MAX_NAMED_PROBLEMS)
    lines.push(`${problems - MAX_NAMED_PROBLEMS} more are left out, or may replace another.`);
  if (lines.length > 0) yield { name: REPORT, input: `${lines.join('\n')}\n` };
}

/**
 * The library writes the ZIP64 end record and its locator only beyond 4 GiB, but a count beyond
 * 16 bits needs them too. `end` is the plain end record, which follows them.
 */
function zip64EndOf(end: Buffer, count: number): Buffer {
  const [size, offset] = [BigInt(end.readUInt32LE(12)), BigInt(end.readUInt32LE(16))];
  const record = Buffer.alloc(76);
  record.writeUInt32LE(0x06064b50);
  record.writeBigUInt64LE(44n, 4);
  record.writeUInt32LE(0x002d002d, 12);
  for (const [at, value] of [BigInt(count), BigInt(count), size, offset].entries())
    record.writeBigUInt64LE(value, 24 + 8 * at);
  record.writeUInt32LE(0x07064b50, 56);
  record.writeBigUInt64LE(offset + size, 64);
  record.writeUInt32LE(1, 72);
  return record;
}

/** What is left out is named in a last file. A failed read ends the stream without a directory. */
export async function* zipOf(
  entries: AsyncIterable<ArchiveEntry>,
  prefix: string,
  memory = { freeBytes: Number.POSITIVE_INFINITY },
): AsyncGenerator<Uint8Array> {
  let count = 0;
  let takenBytes = 0;
  const hold = (bytes: number): void => {
    const more = Math.max(0, bytes - SMALL_DIRECTORY_BYTES) - takenBytes;
    if (more > memory.freeBytes) {
      const problem = 'Other large archives take the memory for this one';
      throw new ConsoleError(
        'TooManyRequests',
        `${problem}. Try again later, or use an S3 client.`,
      );
    }
    memory.freeBytes -= more;
    takenBytes += more;
  };
  async function* counted(): AsyncGenerator<Input> {
    for await (const input of inputsOf(entries, prefix, hold)) {
      count++;
      yield input;
    }
  }
  const inputs = counted();
  const held: Uint8Array[] = [];
  let heldBytes = 0;
  try {
    for await (const chunk of makeZip(inputs).values({ preventCancel: true })) {
      if (heldBytes >= CHUNK_BYTES) {
        yield Buffer.concat(held.splice(0));
        heldBytes = 0;
        // The directory needs no I/O, and would otherwise keep the node's other work waiting.
        await setImmediate();
      }
      held.push(chunk);
      heldBytes += chunk.length;
    }
  } finally {
    await inputs.return(undefined).finally(() => hold(0));
  }
  const end = Buffer.from(held.pop() ?? []);
  if (count >= 0xffff && end.readUInt32LE(16) < 0xffffffff) held.push(zip64EndOf(end, count));
  yield Buffer.concat([...held, end]);
}
