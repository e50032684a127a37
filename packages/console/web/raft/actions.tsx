import type { GroupAction } from '../../src/api/raft.js';
import { request } from '../api.js';
import { Check, dialog, Field, textOf } from '../components/dialog.js';

async function act(group: string, action: GroupAction): Promise<string> {
  const body = { group, ...action, confirm: true };
  return (await request<{ message: string }>('POST', 'raft/actions', { body })).message;
}

export function transferLeadership(group: string, member: string): void {
  dialog.set({
    title: `Make ${member} the leader?`,
    body: <p>Writes pause for a moment while leadership moves.</p>,
    action: {
      label: 'Transfer leadership',
      run: () => act(group, { action: 'transferLeadership', member }),
    },
  });
}

export function takeSnapshot(group: string, member: string): void {
  dialog.set({
    title: `Take a snapshot on ${member}?`,
    body: <p>The member writes its state to disk, and may then purge its log.</p>,
    action: { label: 'Take snapshot', run: () => act(group, { action: 'snapshot', member }) },
  });
}

export function removeMember(group: string, member: string): void {
  dialog.set({
    title: `Remove ${member} from the group?`,
    body: <p>It stops receiving entries. With fewer voters, the group survives fewer failures.</p>,
    action: {
      label: 'Remove member',
      isDangerous: true,
      run: () => act(group, { action: 'removeMember', member }),
    },
  });
}

export function addMember(group: string): void {
  const run = (fields: FormData) =>
    act(group, {
      action: 'addMember',
      member: textOf(fields, 'member'),
      address: textOf(fields, 'address'),
      isListener: fields.has('isListener'),
    });
  dialog.set({
    title: 'Add a member',
    body: (
      <>
        <p>
          Start the server first, with this group and empty storage (<code>--join</code>). It
          becomes a member once it has caught up.
        </p>
        <Field label="Server id" name="member" hint="n3" />
        <Field label="Address" name="address" hint="host:port" />
        <Check label="As a listener, which does not vote" name="isListener" />
      </>
    ),
    action: { label: 'Add member', run },
  });
}
