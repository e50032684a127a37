/**
 * SQLite deletes its temporary files before a statement returns, and reports nothing of their size.
 * So while a statement blocks the event loop, a thread notes the least free space that it sees.
 */
import { statfsSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { blockBytesOf, spaceOf } from '../runtime/vfs/disk-space.js';

const PATH_BYTES = 32 * 1024;
const ANSWER_MS = 5000;
/** The words of the shared memory. */
const [WANTED, BEGUN, ENDED, PATH_LENGTH, BLOCK_BYTES] = [0, 1, 2, 3, 4];

/** `WANTED` is odd during a measurement. The thread copies it to `BEGUN`, and then to `ENDED`. */
const PROGRAM = `
  import { statfsSync } from 'node:fs';
  import { workerData } from 'node:worker_threads';
  const { words, least, path } = workerData;
  function announce(word, value) {
    Atomics.store(words, word, value);
    Atomics.notify(words, word);
  }
  for (;;) {
    const wanted = Atomics.load(words, ${WANTED});
    if (wanted % 2 === 0) {
      Atomics.wait(words, ${WANTED}, wanted);
      continue;
    }
    const directory = Buffer.from(path.subarray(0, words[${PATH_LENGTH}])).toString();
    announce(${BEGUN}, wanted);
    while (Atomics.wait(words, ${WANTED}, wanted, 1) === 'timed-out') {
      least[0] = Math.min(least[0], statfsSync(directory).bavail * words[${BLOCK_BYTES}]);
    }
    announce(${ENDED}, wanted);
  }`;

interface Shared {
  readonly words: Int32Array;
  readonly least: Float64Array;
  readonly path: Uint8Array;
}

/** One thread serves all databases of the process. */
let thread: Shared | undefined;

const freeBytesAt = (directory: string): number => spaceOf(statfsSync(directory)).availableBytes;

/** Starts the thread, so that `sampleSpace` need not wait for it. */
export function prepareSampler(): Shared {
  if (thread !== undefined) return thread;
  const shared = {
    words: new Int32Array(new SharedArrayBuffer(5 * Int32Array.BYTES_PER_ELEMENT)),
    least: new Float64Array(new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT)),
    path: new Uint8Array(new SharedArrayBuffer(PATH_BYTES)),
  };
  const url = new URL(`data:text/javascript,${encodeURIComponent(PROGRAM)}`);
  const worker = new Worker(url, { workerData: shared, execArgv: [] });
  // A directory that fails in the thread fails in `sampleSpace` too, which reports it.
  worker.on('error', () => (thread = undefined)).unref();
  thread = shared;
  return shared;
}

/**
 * Begins to watch the file system of `directory`. The result ends that, and returns the least free
 * space meanwhile, and by how much that was less than at the beginning.
 */
export function sampleSpace(
  directory: string,
): () => { readonly leastBytes: number; readonly peakBytes: number } {
  const { words, least, path } = prepareSampler();
  const beforeBytes = freeBytesAt(directory);
  const encoded = Buffer.from(directory);
  path.set(encoded);
  words[PATH_LENGTH] = encoded.length;
  words[BLOCK_BYTES] = blockBytesOf(statfsSync(directory));
  least[0] = beforeBytes;
  const [begun = 0, ended = 0] = [words[BEGUN], words[ENDED]];
  const signal = (answer: number, old: number): void => {
    Atomics.add(words, WANTED, 1);
    Atomics.notify(words, WANTED);
    Atomics.wait(words, answer, old, ANSWER_MS);
  };
  signal(BEGUN, begun);
  return () => {
    signal(ENDED, ended);
    const leastBytes = Math.min(least[0] ?? 0, freeBytesAt(directory));
    return { leastBytes, peakBytes: beforeBytes - leastBytes };
  };
}
