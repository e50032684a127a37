/** Kontiki's client in the stream benchmark. It does what `StreamLoad.java` does for `run`. */
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { RaftClient, RaftProperties, RoutingTable } from 'kontiki';
import { FileStoreClient } from 'kontiki/examples';
import { type CommandLine, numberOf, parseCommandLine, textOf } from '../compare/command-line.js';
import { emit, settingsOf } from '../compare/kontiki-setup.js';
import { packetsOf } from './content.js';
import { groupOf, slotsOf } from './setup.js';

/** For each file on the gRPC path. */
const WRITES_IN_FLIGHT = 4;

const setup = parseCommandLine(process.argv[2] ?? '');
const content = readFileSync(textOf(setup, 'content'));
const routingTable = RoutingTable.chain(textOf(setup, 'route').split(','));
const properties = RaftProperties.from(settingsOf(setup));
const client = RaftClient.create({ group: groupOf(setup), properties, tls: slotsOf(setup) });
const files = new FileStoreClient(client);

function stream(path: string, sizeBytes: number): Promise<void> {
  const output = files.createWriteStream(path, sizeBytes, { routingTable });
  return pipeline(packetsOf(content, sizeBytes), output);
}

async function write(path: string, sizeBytes: number): Promise<void> {
  const pending: Promise<unknown>[] = [];
  let offset = 0;
  for (const data of packetsOf(content, sizeBytes)) {
    if (pending.length >= WRITES_IN_FLIGHT) await pending.shift();
    pending.push(files.write(path, offset, data, { close: offset + data.length === sizeBytes }));
    offset += data.length;
  }
  await Promise.all(pending);
}

/** Each of `inFlight` loops writes one file again and again. Resolves with the count of files. */
async function loop(command: CommandLine, durationMs: number): Promise<number> {
  const send = textOf(setup, 'path') === 'grpc' ? write : stream;
  const endMs = performance.now() + durationMs;
  let count = 0;
  const loops = Array.from({ length: numberOf(command, 'inFlight') }, async (_, i) => {
    do {
      await send(`file-${i}`, numberOf(command, 'sizeBytes'));
      count++;
    } while (performance.now() < endMs);
  });
  await Promise.all(loops);
  return count;
}

emit('ready');
for await (const line of createInterface({ input: process.stdin })) {
  const command = parseCommandLine(line);
  await loop(command, numberOf(command, 'warmupMs'));
  emit('measure');
  const startMs = performance.now();
  const count = await loop(command, numberOf(command, 'measureMs'));
  const seconds = (performance.now() - startMs) / 1_000;
  emit('drain');
  emit('result', { count, seconds });
}
process.exit(0);
