import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { AssertionFailedError, KontikiError } from '#src/common/errors.js';
import { NULL_LOGGER } from '#src/common/logger.js';
import { readTestData } from '#src/proto/vectors.test-support.js';
import { RetryCacheFiles } from '#src/storage/index.js';
import { recordFrame, SEGMENT_HEADER, writeRecord } from '#src/storage/log/segment-format.js';
import { entryOf, metadataEntryOf, TEST_DATA, TestLog } from '#src/storage/log.test-support.js';
import { MemoryFileSystem } from '#src/storage/memory-file-system.test-support.js';
import { decodeMetadata, encodeMetadata } from '#src/storage/meta/raft-meta.js';
import { readConfigurationFile } from '#src/storage/meta/raft-meta-conf.js';
import { type FuzzTarget, orRefused, textBytes } from '../target.test-support.js';

const FOLDER = '/current';
const CONFIGURATIONS = readdirSync(`${TEST_DATA}conf`).map((name) =>
  readTestData(`storage/conf/${name}/raft-meta.conf`),
);

/** The result, or undefined if the code rejects its input with a typed error. */
async function orNamedError<T>(code: Promise<T>): Promise<T | undefined> {
  try {
    return await code;
  } catch (error) {
    if (error instanceof KontikiError && !(error instanceof AssertionFailedError)) return undefined;
    throw error;
  }
}

/**
 * Opens a log with one segment file. Either the file is rejected and left unchanged, or the log
 * opens, accepts entries, and has them all after a restart.
 */
async function openSegment(name: string, content: Uint8Array): Promise<void> {
  const fs = new MemoryFileSystem();
  await fs.mkdir(FOLDER);
  fs.setFile(`${FOLDER}/${name}`, content);
  const first = await orNamedError(TestLog.open(FOLDER, { fs }));
  if (first === undefined) {
    assert.deepEqual(fs.contentOf(`${FOLDER}/${name}`), content, 'a refused file was changed');
    return;
  }
  const { log } = first;
  const term = log.lastTermIndex?.term ?? 0;
  if (log.lastIndex < Number.MAX_SAFE_INTEGER) {
    log.append([entryOf(term, log.lastIndex + 1), metadataEntryOf(term, log.lastIndex + 2, 0)], 0);
  }
  await first.flushed();
  const written = await first.entries();
  await log.close();
  const second = await TestLog.open(FOLDER, { fs });
  const read = await second.entries();
  await second.log.close();
  assert.deepEqual(
    read.map(({ stored }) => stored),
    written.map(({ stored }) => stored),
  );
}

function recordedSegments(): Uint8Array[] {
  const folder = 'storage/segments';
  return readdirSync(`${TEST_DATA}segments`, { recursive: true, encoding: 'utf8' })
    .filter((name) => /log_(inprogress_)?0[^/]*$/.test(name))
    .map((name) => readTestData(`${folder}/${name}`).slice(0, 4096));
}

const SEGMENT: FuzzTarget = {
  name: 'segment',
  seeds: recordedSegments(),
  words: [SEGMENT_HEADER, new Uint8Array(512)],
  sizeMaxBytes: 4096,
  run: async (input) => {
    await openSegment('log_inprogress_0', input);
    await openSegment('log_0-2', input);
  },
};

/** Packs entries for the target `records`, each with a two-byte length prefix. */
function packed(entries: readonly Uint8Array[]): Uint8Array {
  return Uint8Array.from(
    Buffer.concat(entries.flatMap((e) => [Buffer.from([e.length >> 8, e.length & 0xff]), e])),
  );
}

/** Any bytes as records with correct lengths and checksums: what a faulty writer may leave. */
const RECORDS: FuzzTarget = {
  name: 'records',
  seeds: [
    packed([entryOf(1, 0).stored, entryOf(1, 1).stored, metadataEntryOf(2, 2, 1).stored]),
    packed(CONFIGURATIONS),
  ],
  sizeMaxBytes: 1024,
  run: async (input) => {
    const file = new Uint8Array(2 * input.length + 64);
    file.set(SEGMENT_HEADER);
    let end = SEGMENT_HEADER.length;
    for (let at = 0; at + 2 < input.length; ) {
      const next = at + 2 + (((input[at] ?? 0) << 8) | (input[at + 1] ?? 0));
      const proto = input.subarray(at + 2, next);
      const { head, tail } = recordFrame(proto);
      if (end + head.length + proto.length + tail.length > file.length) break;
      end = writeRecord(file, end, proto);
      at = next;
    }
    await openSegment('log_inprogress_0', file.slice(0, end));
  },
};

const METADATA: FuzzTarget = {
  name: 'raft-meta',
  seeds: [
    encodeMetadata({ term: 3, votedFor: 's 1' }, 0),
    textBytes('votedFor=\nterm=0'),
    textBytes('term=9007199254740991\nvotedFor=\\u0041'),
  ],
  words: ['term', 'votedFor', '=', '\\u00', '9223372036854775807', '-1'],
  sizeMaxBytes: 300,
  run: (input) => {
    const metadata = orRefused(() => decodeMetadata('raft-meta', input), KontikiError);
    if (metadata === undefined) return;
    assert.ok(Number.isSafeInteger(metadata.term) && metadata.term >= 0);
    assert.deepEqual(decodeMetadata('raft-meta', encodeMetadata(metadata, 0)), metadata);
  },
};

const CONFIGURATION: FuzzTarget = {
  name: 'raft-meta-conf',
  seeds: CONFIGURATIONS,
  run: async (input) => {
    const fs = new MemoryFileSystem();
    fs.setFile(`${FOLDER}/raft-meta.conf`, input);
    await readConfigurationFile(fs, FOLDER, NULL_LOGGER);
  },
};

async function retryFile(...blocks: string[]): Promise<Uint8Array> {
  const fs = new MemoryFileSystem();
  const files = new RetryCacheFiles({
    storage: { currentDirectory: FOLDER },
    fs,
    logger: NULL_LOGGER,
  });
  await files.write({ term: 1, index: 2 }, blocks.map(textBytes));
  return fs.contentOf(files.pathOf({ term: 1, index: 2 })) ?? new Uint8Array(0);
}

const RETRIES: FuzzTarget = {
  name: 'retry-cache-file',
  seeds: [await retryFile('a block', 'another'), await retryFile()],
  run: async (input) => {
    const fs = new MemoryFileSystem();
    const storage = { currentDirectory: FOLDER };
    const files = new RetryCacheFiles({ storage, fs, logger: NULL_LOGGER });
    const path = files.pathOf({ term: 1, index: 2 });
    fs.setFile(path, input);
    const readAll = async () => {
      for await (const block of files.read(path)) assert.ok(block.length > 0);
    };
    await orNamedError(readAll());
  },
};

export const FILE_TARGETS: readonly FuzzTarget[] = [
  SEGMENT,
  RECORDS,
  METADATA,
  CONFIGURATION,
  RETRIES,
];
