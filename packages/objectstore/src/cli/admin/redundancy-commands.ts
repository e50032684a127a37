/** `redundancy` and `replicas`. */
import type { Command } from 'commander';
import { badArgument, CliError } from 'kontiki/cli';
import { mirrorFor, toleranceOf } from '../../client/admin/redundancy.js';
import type { ObjectStore } from '../../client/object-store.js';
import { codeOf, parseRedundancy, type Redundancy } from '../../model/redundancy.js';
import { integer } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine } from '../output.js';
import { promiseLines, redundancyLines } from './redundancy-text.js';

interface Context {
  readonly store: ObjectStore;
  readonly flags: ClientFlags;
  readonly signal: AbortSignal;
}

export function addRedundancyCommands(program: Command): void {
  clientCommand(program, 'redundancy', 'show or set how data is protected: replicas, or a code')
    .argument('[policy]', 'replicas, rs-K-M or mirror-N; for a bucket also "cluster"')
    .option('--bucket <bucket>', "that of this bucket's new objects")
    .action((given: string | undefined, flags: ClientFlags & { readonly bucket?: string }) => {
      const { bucket } = flags;
      if (given === 'cluster' && bucket === undefined) {
        throw badArgument('"cluster" makes a bucket follow the cluster: name it with --bucket');
      }
      const policy = given === undefined || given === 'cluster' ? given : parseRedundancy(given);
      return withStore(flags, (store, signal) => {
        const context = { store, flags, signal };
        if (bucket !== undefined) return ofBucket(context, bucket, policy);
        return policy === undefined || policy === 'cluster'
          ? show(context)
          : change(context, policy);
      });
    });
  clientCommand(program, 'replicas', 'set the number of replicas of all data that is not coded')
    .argument('<count>', '1, 2 or 3; on a single node, copies on different disks', integer(1, 3))
    .action((replicas: number, flags: ClientFlags) =>
      withStore(flags, (store, signal) => setReplicas({ store, flags, signal }, replicas)),
    );
}

async function statusOf({ store, signal }: Context) {
  const status = await store.admin.status({ signal });
  if (status.storage !== undefined) return { ...status, storage: status.storage };
  throw new CliError('the SCM does not answer: `kontiki-objectstore status` says what to do');
}

async function show(context: Context): Promise<void> {
  const status = await statusOf(context);
  if (context.flags.json)
    printJson<'redundancy'>(status.storage.redundancy ?? { policy: 'replicas' });
  else for (const line of redundancyLines(status)) printLine(line);
}

/** `more` is added to the JSON. */
async function change(
  context: Context,
  policy: Redundancy,
  more: { readonly replicas?: number } = {},
): Promise<void> {
  const { store, flags, signal } = context;
  await store.admin.setRedundancy(policy, { signal });
  const status = await statusOf(context);
  if (flags.json)
    return printJson<'redundancy POLICY'>({
      ...more,
      policy,
      willSurvive: toleranceOf(policy, status.storage),
    });
  printLine(
    `The policy is ${policy}. Existing data follows in the background; \`status\` shows how far.`,
  );
  for (const line of promiseLines(policy, status)) printLine(line);
}

async function ofBucket(
  context: Context,
  bucket: string,
  wanted: Redundancy | 'cluster' | undefined,
): Promise<void> {
  const { store, flags, signal } = context;
  if (wanted === 'cluster') await store.updateBucket(bucket, { unset: ['redundancy'], signal });
  else if (wanted) await store.updateBucket(bucket, { set: { redundancy: wanted }, signal });
  const { redundancy: own } = await store.getBucket(bucket, { signal });
  const status = await statusOf(context);
  const policy = own ?? status.storage.redundancy?.policy ?? 'replicas';
  const willSurvive = toleranceOf(policy, status.storage);
  if (flags.json)
    return printJson<'redundancy --bucket'>({
      bucket,
      policy,
      isOwn: own !== undefined,
      willSurvive,
    });
  const whose = own === undefined ? "the cluster's" : "the bucket's own";
  printLine(`New objects in ${bucket} get ${whose} policy, ${policy}. Earlier ones keep theirs.`);
  for (const line of promiseLines(policy, status)) printLine(line);
}

async function setReplicas(context: Context, replicas: number): Promise<void> {
  const { storage } = await statusOf(context);
  const mirror = replicas > storage.replicas && mirrorFor(replicas, storage);
  if (mirror) return await change(context, mirror, { replicas });
  await context.store.admin.setReplicas(replicas);
  const policy = storage.redundancy?.policy;
  const code = codeOf(policy);
  if (replicas === 1 && storage.nodes.length === 1 && code?.k === 1) {
    return await change(context, 'replicas', { replicas });
  }
  if (context.flags.json) return printJson<'replicas'>({ replicas });
  printLine(`the replica count is ${replicas}; \`status\` shows the progress of copying`);
  if (code)
    printLine(`The policy stays ${policy}, so the count is that of data that is not coded.`);
}
