import { once } from 'node:events';
import { createWriteStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import type { RaftClient } from '../../client/index.js';
import { escaped } from '../../common/printable.js';
import {
  FileStoreClient,
  generateLoad,
  generateStreamLoad,
  hashFile,
  type LoadResult,
  localSource,
  streamFile,
  uploadFile,
  verifyFiles,
} from '../../examples/filestore/index.js';
import { AccessDeniedException, AlreadyClosedException } from '../../protocol/exceptions.js';
import { RoutingTable } from '../../protocol/routing-table.js';
import { basename } from '../../storage/paths.js';
import { CliError } from '../cli-error.js';
import { addClientOptions, type ClientOptions, withClient } from '../client.js';
import type { ConsoleIo } from '../console-io.js';
import { DEMO_GROUP_ID } from '../machines.js';
import { integerFrom, reasonOf } from '../options.js';

interface TransferOptions extends ClientOptions {
  readonly bufferSize: number;
  readonly inFlight: number;
  readonly stream?: boolean;
}

interface LoadgenOptions extends TransferOptions {
  readonly numFiles: number;
  readonly size: number;
  readonly sync?: boolean;
  readonly verify?: boolean;
  readonly syncSize?: number;
  readonly concurrency?: number;
}

interface SizedOptions extends TransferOptions {
  readonly size: number;
}

function addTransferOptions(command: Command): Command {
  command
    .addOption(
      new Option('--bufferSize <bytes>', 'bytes per request')
        .argParser(integerFrom(1))
        .default(1 << 20, '1 MiB'),
    )
    .addOption(
      new Option('--inFlight <number>', 'number of concurrent requests')
        .argParser(integerFrom(1))
        .default(8),
    );
  return addClientOptions(command, DEMO_GROUP_ID, 'demoRaftGroup123');
}

function sizeOption(text: string): Option {
  return new Option('--size <bytes>', text).argParser(integerFrom(0)).makeOptionMandatory();
}

/**
 * `kontiki filestore loadgen|datastream|put|get|read`: the client of the file store example (spec:
 * examples 5.5, 5.6).
 */
export function addFilestoreCommand(program: Command, io: ConsoleIo): void {
  const filestore = program.command('filestore');
  const loadgen = addLoadCommand(filestore, 'loadgen', 'write random files').option(
    '--sync',
    'ask servers to sync every write; Kontiki servers always do',
  );
  addTransferOptions(loadgen).action((options: LoadgenOptions) => runLoadgen(options, io));
  const datastream = addLoadCommand(
    filestore,
    'datastream',
    'write random files as data streams, along the chain of --peers',
  )
    .addOption(
      new Option(
        '--syncSize <bytes>',
        'fsync after this many bytes; default: at the end of a file',
      ).argParser(integerFrom(1)),
    )
    .addOption(
      new Option('--concurrency <number>', 'files at a time').argParser(integerFrom(1)).default(4),
    );
  addTransferOptions(datastream).action((options: LoadgenOptions) =>
    runLoadgen({ ...options, stream: true }, io),
  );
  const put = filestore
    .command('put')
    .description('store a local file; prints its SHA-256')
    .argument('<file>', 'the local file')
    .argument('[path]', 'its path in the file store; default: its name')
    .option('--stream', 'send it as a data stream, along the chain of --peers');
  addTransferOptions(put).action(
    (file: string, path: string | undefined, options: TransferOptions) =>
      runPut(file, path ?? basename(file), options, io),
  );
  const get = filestore
    .command('get')
    .description('fetch a file')
    .argument('<path>', 'its path in the file store')
    .argument('<file>', 'the local file to write')
    .addOption(sizeOption('bytes to fetch'));
  addTransferOptions(get).action((path: string, file: string, options: SizedOptions) =>
    runGet(path, file, options, io),
  );
  const read = filestore
    .command('read')
    .description('read files and print their SHA-256')
    .argument('<paths...>', 'paths in the file store')
    .addOption(sizeOption('size of each file'));
  addTransferOptions(read).action((paths: string[], options: SizedOptions) =>
    runRead(paths, options, io),
  );
}

function addLoadCommand(filestore: Command, name: string, description: string): Command {
  return filestore
    .command(name)
    .description(description)
    .addOption(
      new Option('--numFiles <number>', 'number of files')
        .argParser(integerFrom(1))
        .makeOptionMandatory(),
    )
    .addOption(sizeOption('size of each file'))
    .option('--verify', 'read everything back and compare SHA-256');
}

function transferOf({ bufferSize, inFlight }: TransferOptions) {
  return { bufferBytes: bufferSize, inFlight };
}

const START_WAIT_MS = 10_000;
const START_POLL_MS = 100;

/** A stream needs every server of its route and is not retried, so they get time to start. */
async function chainOf(client: RaftClient, { peers }: TransferOptions): Promise<RoutingTable> {
  const untilMs = performance.now() + START_WAIT_MS;
  for (const { id } of peers) {
    // A refusal is a reply too. The stream reports what is still wrong after the wait.
    const replies = (): Promise<boolean> =>
      client
        .groupManagement(id)
        .info()
        .then(
          () => true,
          (error) =>
            error instanceof AccessDeniedException || error instanceof AlreadyClosedException,
        );
    while (performance.now() < untilMs && !(await replies())) await sleep(START_POLL_MS);
  }
  return RoutingTable.chain(peers);
}

async function runLoadgen(options: LoadgenOptions, io: ConsoleIo): Promise<void> {
  const transfer = transferOf(options);
  await withClient(options, io, async (client, alive) => {
    const files = new FileStoreClient(client);
    const load = {
      ...transfer,
      numFiles: options.numFiles,
      sizeBytes: options.size,
      onWritten: alive,
    };
    const result = await (options.stream === true
      ? generateStreamLoad(files, {
          ...load,
          routingTable: await chainOf(client, options),
          concurrency: options.concurrency ?? 1,
          syncBytes: options.syncSize ?? options.size,
        })
      : generateLoad(files, { ...load, sync: options.sync ?? false }));
    reportLoad(result, options, io);
    if (options.verify !== true) return;
    const readBack = { ...transfer, onRead: alive };
    const different = await verifyFiles(files, result.files, readBack);
    if (different.length > 0) throw new CliError(`SHA-256 differs: ${different.join(', ')}`);
    io.out.write(`Verified: SHA-256 of ${result.files.length} files\n`);
  });
}

function reportLoad(result: LoadResult, options: LoadgenOptions, io: ConsoleIo): void {
  const { files, totalBytes, elapsedMs } = result;
  for (const { path, sha256 } of files) io.out.write(escaped`${sha256}  ${path}\n`);
  const rate = totalBytes / 1e3 / Math.max(elapsedMs, 1);
  io.out.write(
    `Total files written: ${files.length}\nEach files size: ${options.size}\n` +
      `Total data written: ${totalBytes} bytes\n` +
      `Total time taken: ${Math.round(elapsedMs)} millis\nRate: ${rate.toFixed(1)} MB/s\n`,
  );
}

async function runPut(
  file: string,
  path: string,
  options: TransferOptions,
  io: ConsoleIo,
): Promise<void> {
  const sizeBytes = await sizeOf(file);
  const handle = await open(file, 'r');
  try {
    const written = await withClient(options, io, async (client, alive) => {
      const [files, source] = [new FileStoreClient(client), localSource(path, handle, sizeBytes)];
      const upload = { ...transferOf(options), onWritten: alive };
      if (options.stream !== true) return uploadFile(files, source, upload);
      return streamFile(files, source, {
        ...upload,
        routingTable: await chainOf(client, options),
      });
    });
    io.out.write(escaped`${written.sha256}  ${path} ${sizeBytes}\n`);
  } finally {
    await handle.close();
  }
}

async function sizeOf(file: string): Promise<number> {
  try {
    return (await stat(file)).size;
  } catch (error) {
    throw new CliError(`cannot read ${file}: ${reasonOf(error)}`, undefined, { cause: error });
  }
}

async function runGet(
  path: string,
  file: string,
  options: SizedOptions,
  io: ConsoleIo,
): Promise<void> {
  await withClient(options, io, async (client, alive) => {
    const chunks = new FileStoreClient(client).readAll(path, options.size, {
      pieceBytes: options.bufferSize,
      inFlight: options.inFlight,
    });
    // Wait for the first chunk, so that a failed read does not overwrite an existing file.
    const first = await chunks.next();
    const target = createWriteStream(file);
    const failed = once(target, 'close');
    failed.catch(() => undefined);
    try {
      for (let chunk = first; chunk.done !== true; chunk = await chunks.next()) {
        alive();
        if (!target.write(chunk.value)) await Promise.race([once(target, 'drain'), failed]);
      }
    } finally {
      target.end();
      await failed;
    }
  });
  io.out.write(escaped`${path} -> ${file} (${options.size} bytes)\n`);
}

async function runRead(paths: string[], options: SizedOptions, io: ConsoleIo): Promise<void> {
  await withClient(options, io, async (client, alive) => {
    const files = new FileStoreClient(client);
    for (const path of paths) {
      const transfer = { ...transferOf(options), onRead: alive };
      const sha256 = await hashFile(files, path, options.size, transfer);
      io.out.write(escaped`${sha256}  ${path}\n`);
    }
  });
}
