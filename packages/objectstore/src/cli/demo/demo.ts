import { createCipheriv, createHash, type Hash, randomBytes } from 'node:crypto';
import { CliError, onStopSignal } from 'kontiki/cli';
import { ObjectStore } from '../../client/object-store.js';
import { StoreCluster } from '../../testing/process-cluster.js';
import { ProgressBar, printLine, sizeText } from '../output.js';
import { serveConsole } from './demo-console.js';

export interface DemoFlags {
  readonly size: number;
  readonly coded?: boolean;
  readonly console?: boolean;
}

const MIB = 1024 * 1024;
const BUCKET = 'demo';
const KEY = 'random.bin';
/** Whoever watches the console should not have to wait for minutes. */
const QUICK_REPAIR = ['--set', 'scm.deadAfterMs=16000'];

export async function runDemo(flags: DemoFlags): Promise<void> {
  const controller = new AbortController();
  const { signal } = controller;
  const stopListening = onStopSignal(() => controller.abort(new CliError('interrupted')));
  try {
    printLine('Starting three nodes, each in a process of its own.');
    const args = ['--bucket', BUCKET, ...(flags.console ? QUICK_REPAIR : [])];
    await using cluster = await StoreCluster.start({
      args,
      redundancy: flags.coded ? 'rs-2-1' : undefined,
    });
    for (const { address, pid } of cluster.nodes) printLine(`  ${address}, process ${pid}`);
    await using store = await ObjectStore.connect(cluster.addresses, { signal });
    const size = flags.size * MIB;
    printLine();
    const encoding = flags.coded ? 'two data pieces, one parity piece' : 'three replicas';
    printLine(`Uploading ${sizeText(size)} of random bytes, with ${encoding} and fsync.`);
    const uploaded = await upload(store, cluster, size, signal);
    printLine();
    printLine('Downloading it from the two nodes that are left.');
    if (flags.coded) printLine('The pieces of the lost node are decoded from theirs.');
    const downloaded = await download(store, signal);
    printLine();
    printLine(`SHA-256 of the upload:   ${uploaded}`);
    printLine(`SHA-256 of the download: ${downloaded}`);
    if (downloaded !== uploaded) throw new CliError('the download differs from the upload');
    printLine('They match: the upload survived the loss of a node.');
    if (flags.console) await serveConsole(cluster, store, BUCKET, signal);
  } finally {
    stopListening();
  }
}

async function upload(
  store: ObjectStore,
  cluster: StoreCluster,
  size: number,
  signal: AbortSignal,
): Promise<string> {
  const { om } = await store.admin.status({ signal });
  const leader = om?.members.find(({ id }) => id === om.leaderId)?.address;
  let victim = cluster.nodes.find(({ address }) => address === leader);
  if (victim === undefined) throw new CliError('the cluster has no leader');
  const bar = new ProgressBar('  upload  ', true);
  const hash = createHash('sha256');
  function* body(): Generator<Uint8Array> {
    for (const [index, chunk] of randomChunks(size / MIB, hash)) {
      if (index * MIB >= size / 2 && victim !== undefined) {
        bar.end();
        printLine(`  kill -9 ${victim.pid}: the node ${victim.address}, which leads the OM`);
        victim.signal('SIGKILL');
        victim = undefined;
      }
      yield chunk;
    }
  }
  const onProgress = ({ bytes }: { bytes: number }): void => bar.update(bytes, size);
  await store.put(BUCKET, KEY, body(), { size, signal, onProgress }).finally(() => bar.end());
  return hash.digest('hex');
}

/** A cipher makes random bytes faster than the system's source does. */
function* randomChunks(count: number, hash: Hash): Generator<[number, Uint8Array]> {
  const cipher = createCipheriv('aes-128-ctr', randomBytes(16), randomBytes(16));
  const zeros = Buffer.alloc(MIB);
  for (let index = 0; index < count; index++) {
    const chunk = cipher.update(zeros);
    hash.update(chunk);
    yield [index, chunk];
  }
}

async function download(store: ObjectStore, signal: AbortSignal): Promise<string> {
  const bar = new ProgressBar('  download', true);
  const hash = createHash('sha256');
  const chunks = await store.get(BUCKET, KEY, {
    signal,
    onProgress: ({ bytes, totalBytes }) => bar.update(bytes, totalBytes),
  });
  try {
    for await (const chunk of chunks) hash.update(chunk);
  } finally {
    bar.end();
  }
  return hash.digest('hex');
}
