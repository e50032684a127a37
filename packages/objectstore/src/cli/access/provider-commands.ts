/** `idp`. Providers are set by the declared file, or by MinIO's variables. */
import type { Command } from 'commander';
import { badArgument, ExitCode } from 'kontiki/cli';
import { userPrefixOf } from '../../model/access/providers.js';
import { withoutStraySpace } from '../../model/credentials.js';
import { counted } from '../../model/text.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine, printResult, printTable, printWarning } from '../output.js';
import { readTextFile } from '../text-files.js';

export function addProviderCommands(idp: Command): void {
  clientCommand(idp, 'list', 'list the providers, with the ARNs of their roles').action(list);
  clientCommand(idp, 'explain', 'say what the store makes of a token; exits with 1 if refused')
    .argument('<file>', 'holds the token')
    .option('--role <name>', 'the provider, or its ARN; one with fixed policies needs it')
    .action(explain);
  clientCommand(idp, 'accept-issuer', "confirm that a provider's new issuer has the same users")
    .argument('<name>')
    .argument('<issuer>', 'as `status` shows it')
    .action((name: string, issuer: string, flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => {
        const { items } = await admin.cluster.om.call('listProviders', {});
        const { presentIssuer = issuer } = items.find((one) => one.name === name) ?? {};
        if (presentIssuer !== issuer)
          throw badArgument(`its issuer is ${presentIssuer}: name that one`);
        await admin.cluster.om.call('acceptIssuer', { name, issuer });
        printResult<'idp accept-issuer, idp remove'>(
          flags,
          { name },
          `the users of ${name} now come from ${issuer}`,
        );
      }),
    );
  clientCommand(idp, 'remove', 'remove a provider, with its users and their keys')
    .argument('<name>')
    .option('--yes', 'also if its users have service accounts')
    .action(remove);
}

function list(flags: ClientFlags): Promise<void> {
  return withStore(flags, async ({ admin }) => {
    const { items } = await admin.cluster.om.call('listProviders', {});
    if (flags.json) return items.forEach((one) => void printJson<'idp list'>(one));
    const rows = items.map(({ name, clientId, policies, claim, roleArn }) => [
      name,
      clientId,
      policies?.join() ?? `by the claim ${claim}`,
      roleArn,
    ]);
    printTable([['NAME', 'CLIENT', 'POLICIES', 'ROLE'], ...rows]);
    for (const { problem } of items) if (problem) printWarning(`${problem.what}. ${problem.next}.`);
  });
}

function explain(file: string, flags: ClientFlags & { readonly role?: string }): Promise<void> {
  const token = withoutStraySpace(readTextFile('the token', file));
  return withStore(flags, async ({ admin }) => {
    const report = await admin.cluster.om.call('explainToken', { token, roleArn: flags.role });
    if (!report.isAccepted) process.exitCode = ExitCode.FAILURE;
    if (flags.json) return printJson<'idp explain'>(report);
    printLine(
      report.isAccepted
        ? `Accepted, with the policies: ${report.policyNames.join(', ')}.`
        : 'Refused.',
    );
    for (const check of report.checks) printLine(`  ${check}`);
    for (const [name, value] of Object.entries(report.claims))
      printLine(`  Claim ${name}: ${JSON.stringify(value)}`);
  });
}

function remove(name: string, flags: ClientFlags & { readonly yes?: boolean }): Promise<void> {
  return withStore(flags, async ({ admin }) => {
    const keys = await admin.listAccessKeys();
    const { length } = keys.filter(({ parentId }) => parentId?.startsWith(userPrefixOf(name)));
    if (length > 0 && !flags.yes) {
      throw badArgument(
        `this would revoke ${counted(length, 'service account')}. See \`key list\`, and add --yes`,
      );
    }
    await admin.cluster.om.call('removeProvider', { name });
    const text = `removed ${name}. A start adds it again while the file or the variables have it`;
    printResult<'idp accept-issuer, idp remove'>(flags, { name }, text);
  });
}
