/** The load generator of the file store, over data streams. */
import { createHash, randomUUID } from 'node:crypto';
import type { RoutingTable } from '../../protocol/routing-table.js';
import type { FileStoreClient } from './client.js';
import {
  checkOptions,
  type FileSource,
  type LoadResult,
  randomSource,
  Window,
  type WrittenFile,
} from './loadgen.js';

export interface StreamUploadOptions {
  /** Bytes of one packet. */
  readonly bufferBytes: number;
  /** Packets of one file without a reply. */
  readonly inFlight: number;
  /** Default: from the leader to all other voters. */
  readonly routingTable?: RoutingTable;
  /** Asks for an fsync whenever so many bytes were sent. Default: at the end only. */
  readonly syncBytes?: number;
  /** Called for every acknowledged packet. */
  readonly onWritten?: (bytes: number) => void;
  readonly signal?: AbortSignal;
}

export interface StreamLoadOptions extends StreamUploadOptions {
  readonly numFiles: number;
  readonly sizeBytes: number;
  /** Files that are streamed at a time. Default: 1. */
  readonly concurrency?: number;
}

/** Sends one file as a data stream, from a few buffers that are reused. */
export async function streamFile(
  client: FileStoreClient,
  source: FileSource,
  options: StreamUploadOptions,
): Promise<WrittenFile> {
  checkOptions(options);
  const { path, sizeBytes } = source;
  const { bufferBytes, syncBytes = Number.POSITIVE_INFINITY, routingTable, signal } = options;
  const output = client.createWriteStream(path, sizeBytes, {
    ...(routingTable && { routingTable }),
    ...(signal && { signal }),
  });
  // The next packet, or the close, reports a failure.
  output.on('error', () => undefined);
  const window = new Window(options.inFlight);
  const free: Uint8Array[] = [];
  const hash = createHash('sha256');
  try {
    for (let offset = 0, syncedAt = 0; offset < sizeBytes; ) {
      await window.room();
      const buffer = free.pop() ?? Buffer.allocUnsafe(Math.min(bufferBytes, sizeBytes));
      const data = buffer.subarray(0, Math.min(bufferBytes, sizeBytes - offset));
      await source.fill(data, offset);
      hash.update(data);
      offset += data.length;
      const close = offset === sizeBytes;
      const sync = close || offset - syncedAt >= syncBytes;
      if (sync) syncedAt = offset;
      const written = output.writePacket(data, { sync, close }).then(({ bytesWritten }) => {
        free.push(buffer);
        options.onWritten?.(bytesWritten);
      });
      window.add(written);
    }
    await window.drain();
    await output.close();
  } finally {
    output.destroy();
  }
  return { path, sizeBytes, sha256: hash.digest('hex') };
}

/** Streams `numFiles` files of random content, named as by `generateLoad`. */
export async function generateStreamLoad(
  client: FileStoreClient,
  options: StreamLoadOptions,
): Promise<LoadResult> {
  const { numFiles, sizeBytes, concurrency = 1 } = options;
  const run = randomUUID();
  const started = performance.now();
  const window = new Window(Math.max(1, concurrency));
  const files: WrittenFile[] = [];
  for (let i = 0; i < numFiles; i++) {
    await window.room();
    const source = randomSource(`file-${run}-${i}`, sizeBytes);
    window.add(
      streamFile(client, source, options).then((file) => {
        files[i] = file;
      }),
    );
  }
  await window.drain();
  return { files, totalBytes: numFiles * sizeBytes, elapsedMs: performance.now() - started };
}
