/** `policy`, `explain` and `declare`. */

import type { Command } from 'commander';
import { ExitCode } from 'kontiki/cli';
import { parseBucket, parseKeyPath } from '../../client/paths.js';
import { bucketPolicyText } from '../../model/access/named-policies.js';
import { pairs } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine, printResult, printWarning } from '../output.js';
import { readPolicyFile } from '../text-files.js';
import { printFlaws } from './policy-flaws.js';
import { addProviderCommands } from './provider-commands.js';
import { addWebhookCommands } from './webhook-commands.js';

export function addAccessCommands(program: Command): void {
  addPolicyCommands(program.command('policy').description("show and change a bucket's policy"));
  addProviderCommands(program.command('idp').description('manage the providers of single sign-on'));
  addWebhookCommands(program.command('webhook').description('manage where events can be sent'));
  clientCommand(
    program,
    'explain',
    'say why a request is allowed or denied; exits with 1 if denied',
  )
    .argument('<key>', 'the id of an access key, or "anonymous"')
    .argument('<action>', 'such as s3:GetObject')
    .argument('[path]', 'BUCKET or BUCKET/KEY')
    .option('--context <name=value>', 'a condition key, such as aws:SourceIp; repeatable', pairs)
    .option('--allow-anonymous-writes', 'ask about a gateway that was started with this flag')
    .action(explain);
  clientCommand(
    program,
    'declare',
    'create or update the users, keys, buckets and providers of a file',
  )
    .argument('<file>', 'YAML or JSON')
    .action(async (file: string, flags: ClientFlags) => {
      const { readDeclaredFile } = await import('../site/declared-site.js');
      const declared = await readDeclaredFile(file);
      await withStore(flags, async ({ admin }) => {
        const changed = await admin.declare(declared, { onWarning: printWarning });
        printResult<'declare'>(
          flags,
          { changed },
          `Applied ${file}. Changed: ${changed.join(', ') || 'nothing, except perhaps a secret'}.`,
        );
      });
    });
}

interface ExplainFlags extends ClientFlags {
  readonly context?: readonly (readonly [string, string])[];
  readonly allowAnonymousWrites?: boolean;
}

function explain(id: string, action: string, path: string | undefined, flags: ExplainFlags) {
  return withStore(flags, async ({ admin }) => {
    const question = {
      action,
      ...(path !== undefined && parseKeyPath(path)),
      context: Object.fromEntries(flags.context ?? []),
      allowAnonymousWrites: flags.allowAnonymousWrites,
    };
    const decision = await admin.explain(
      id === 'anonymous' ? question : { ...question, accessKeyId: id },
    );
    if (!decision.isAllowed) process.exitCode = ExitCode.FAILURE;
    printResult<'explain'>(
      flags,
      decision,
      `${decision.isAllowed ? 'Allowed' : 'Denied'}. ${decision.reason}`,
    );
    if (flags.json) return;
    for (const line of [...decision.statements, ...decision.assumptions]) printLine(`  ${line}`);
  });
}

function addPolicyCommands(policy: Command): void {
  clientCommand(policy, 'show', "print a bucket's policy")
    .argument('<bucket>')
    .action((bucket: string, flags: ClientFlags) =>
      withStore(flags, async (store, signal) => {
        const { policy: text } = await store.getBucket(bucket, { signal });
        if (text === undefined)
          return printResult<'policy show'>(flags, {}, `${bucket} has no policy`);
        if (flags.json) return printJson<'policy show'>(JSON.parse(text));
        for (const line of JSON.stringify(JSON.parse(text), null, 2).split('\n')) printLine(line);
      }),
    );
  clientCommand(policy, 'set', "replace a bucket's policy")
    .argument('<bucket>')
    .argument('<policy>', 'a file of JSON, or "download", which lets anyone read the objects')
    .action((bucket: string, given: string, flags: ClientFlags) =>
      withStore(flags, async (store, signal) => {
        const text =
          given === 'download' ? bucketPolicyText(given, bucket) : readPolicyFile(given, 'bucket');
        await store.updateBucket(bucket, { set: { policy: text }, signal });
        printFlaws(text, parseBucket(bucket).bucket);
        printResult<'policy set, policy remove'>(flags, { bucket }, `set the policy of ${bucket}`);
      }),
    );
  clientCommand(policy, 'remove', "remove a bucket's policy")
    .argument('<bucket>')
    .action((bucket: string, flags: ClientFlags) =>
      withStore(flags, async (store, signal) => {
        await store.updateBucket(bucket, { unset: ['policy'], signal });
        printResult<'policy set, policy remove'>(flags, { bucket }, `${bucket} has no policy`);
      }),
    );
}
