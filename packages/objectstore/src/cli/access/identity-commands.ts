/** `key groups` and `key policies`, which show what `mc admin` has stored. */
import type { Command } from 'commander';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine, printTable } from '../output.js';

const joined = (names: readonly string[] = []): string => names.join(',') || '-';

export function addIdentityCommands(key: Command): void {
  clientCommand(key, 'groups', 'list the groups of `mc admin`').action((flags: ClientFlags) =>
    withStore(flags, async ({ admin }) => {
      const groups = await admin.listGroups();
      if (flags.json) return groups.forEach((group) => void printJson<'key groups'>(group));
      const rows = groups.map(({ name, isDisabled, policyNames, members }) => [
        name,
        isDisabled ? 'disabled' : 'enabled',
        joined(policyNames),
        joined(members),
      ]);
      printTable([['GROUP', 'STATE', 'POLICIES', 'MEMBERS'], ...rows]);
    }),
  );
  clientCommand(key, 'policies', 'list the named policies of `mc admin`, with their texts').action(
    (flags: ClientFlags) =>
      withStore(flags, async ({ admin }) => {
        const policies = await admin.listNamedPolicies();
        if (flags.json) return policies.forEach((policy) => void printJson<'key policies'>(policy));
        printLine('These are read as at MinIO: BUCKET/* covers the bucket too.');
        for (const { name, text } of policies) {
          printLine(`${name}: ${JSON.stringify(JSON.parse(text))}`);
        }
      }),
  );
}
