/** The benchmarks of the object store. */
import { OZONE_VERSION, prepare } from 'kontiki-interop/ozone';
import { OZONE_PROGRAMS } from 'kontiki-interop/ozone-servers';
import { requireDisk } from '../disk.js';
import { describeMachine } from '../machine.js';
import { runCoding } from './coding.js';
import { Failures, step } from './markdown.js';
import { type BenchmarkName, parseStoreOptions, type SystemName } from './options.js';
import { installKerberos } from './ozone-security.js';
import { needsOzoneClient, runPorts } from './ports.js';
import { runS3 } from './s3.js';
import { installS3Servers } from './s3-servers.js';
import { runNode } from './single-node.js';
import { runSlowClients } from './slow-clients.js';
import { runTransfers } from './transfers.js';
import { isInNamespace, runInNamespace } from './workspace.js';

/** Resolves to whether every run succeeded. A missed target is no failure. */
export async function runStoreBenchmarks(args: readonly string[]): Promise<boolean> {
  const options = parseStoreOptions(args);
  const runs = (...names: BenchmarkName[]) => names.some((one) => options.benchmarks.includes(one));
  const has = (...names: SystemName[]) => names.some((one) => options.systems.includes(one));
  const hasTransfers = runs('upload', 'dfsio', 'keys');
  const needsOzone = (hasTransfers && has('ozone')) || (runs('ports') && needsOzoneClient(options));
  const needsS3Servers =
    (runs('s3') && has('minio', 'seaweedfs', 'garage', 'floor')) ||
    (runs('coding') && has('minio'));
  requireDisk(options.directory, '--directory');
  if (needsOzone && options.replicas === 2) throw new Error('Ozone has 1 or 3 replicas, not 2');
  if (runs('s3') && (options.replicas !== 3 || options.datanodes !== 3)) {
    throw new Error('s3 takes neither --replicas nor --datanodes: use --nodes');
  }
  if ((needsOzone || needsS3Servers || runs('slow')) && !isInNamespace()) {
    if (needsOzone) step(`getting Ozone ${OZONE_VERSION}, unless it is cached`);
    if (needsOzone) await prepare(OZONE_PROGRAMS);
    if (needsOzone && options.tls) installKerberos();
    if (needsS3Servers) installS3Servers(options);
    return await runInNamespace();
  }
  const { processors, memoryGibibytes, node, commit = 'unknown' } = describeMachine();
  console.log(`${processors}, ${memoryGibibytes} GiB, Node ${node}, commit ${commit}.`);
  const failures = new Failures();
  if (hasTransfers) await runTransfers(options, failures);
  if (runs('s3')) await runS3(options, failures);
  if (runs('coding')) await runCoding(options, failures);
  if (runs('ports')) await runPorts(options, failures);
  if (runs('node')) await failures.attempt('node', () => runNode(options));
  if (runs('slow')) await failures.attempt('slow', () => runSlowClients(options));
  for (const message of failures.messages) console.log(`\nFailed: ${message}`);
  step('done');
  return failures.messages.length === 0;
}
