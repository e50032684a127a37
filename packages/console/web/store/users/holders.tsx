/** The pages of users and of groups, which both hold policies. */
import type { GroupSummary, UserSummary } from '../../../src/api/users.js';
import { Badge, Button, Header, Name, NewButton } from '../../components/basics.js';
import { dialog, Field, textOf } from '../../components/dialog.js';
import { date, NONE } from '../../format.js';
import { link, type May, type PageProps } from '../../router.js';
import { ReadonlyAdvice } from './browse-policy.js';
import { ask, List, Picker, send } from './lists.js';

type Kind = 'User' | 'Group';
type Holder = GroupSummary & Partial<UserSummary>;

const OTHER_KEYS = 'Any other key of this user goes on: see “Access keys”.';
const EFFECTS = {
  User: {
    disable: `It, its service accounts and its links stop until you enable it. ${OTHER_KEYS}`,
    remove: `Its service accounts and links end at once, and its buckets stay. ${OTHER_KEYS}`,
  },
  Group: {
    disable: 'Its members lose all their rights, and not only those of this group.',
    remove: 'Only a group without members can be removed.',
  },
};

function adviceOn(chosen: readonly string[], choose: (names: readonly string[]) => void) {
  const replace = (name: string) => choose([...chosen.filter((one) => one !== 'readonly'), name]);
  return chosen.includes('readonly') && <ReadonlyAdvice onReplaced={replace} />;
}

function edit(kind: Kind, may: May, known?: Holder): void {
  const isUser = kind === 'User';
  const offered = { policies: may('setPolicies'), groups: isUser && may('addMembers') };
  const run = (fields: FormData) => {
    // A list that was not touched is not sent, so that it undoes nobody else's change.
    const changed = (name: keyof typeof offered) => {
      const names = fields.getAll(name).map(String);
      return offered[name] && `${names}` !== `${known?.[name] ?? ''}` ? names : undefined;
    };
    return send(
      {
        action: `set${kind}`,
        name: known?.name ?? textOf(fields, 'name'),
        isNew: known === undefined,
        secret: textOf(fields, 'secret') || undefined,
        policies: changed('policies'),
        groups: changed('groups'),
      },
      known ? 'Changed' : 'Created',
    );
  };
  const hint = known ? 'Optional: a new one' : '8 characters or more';
  dialog.set({
    title: known ? `Edit ${known.name}` : `New ${kind.toLowerCase()}`,
    body: (
      <>
        {!known && (
          <Field label="Name" name="name" hint={isUser ? 'It is also the access key' : ''} />
        )}
        {isUser && may('putUser') && (
          <Field
            label="Secret key"
            name="secret"
            type="password"
            hint={hint}
            isOptional={!!known}
          />
        )}
        {offered.policies && (
          <Picker
            label="Policies"
            name="policies"
            value={known?.policies ?? []}
            advice={adviceOn}
          />
        )}
        {offered.groups && <Picker label="Groups" name="groups" value={known?.groups ?? []} />}
      </>
    ),
    action: { label: known ? 'Save' : 'Create', run },
  });
}

function Actions({ kind, holder, may }: { kind: Kind; holder: Holder; may: May }) {
  const { name, isDisabled, signIn } = holder;
  const isUser = kind === 'User';
  const open = (page: string, query: Record<string, string>) => () =>
    location.assign(link(page, query));
  const state = { action: `set${kind}`, name, disabled: !isDisabled } as const;
  const caution = ' This user can then sign in again. To prevent that, disable it instead.';
  const removal = `${EFFECTS[kind].remove}${signIn ? caution : ''}`;
  const canEdit = may('setPolicies') || (isUser && (may('putUser') || may('addMembers')));
  const buttons: [label: string, isOffered: boolean, act: () => void][] = [
    ['Edit', canEdit && !signIn, () => edit(kind, may, holder)],
    ['Keys', isUser && may('listAccounts'), open('keys', { user: name })],
    ['Explain', isUser && may('explain'), open('explain', { user: name })],
    ['Members', !isUser && may('listUsers'), open('users', { group: name })],
    [
      'Enable',
      isDisabled && may(`enable${kind}`),
      () => ask('Enable', state, 'Its rights hold again.'),
    ],
    [
      'Disable',
      !isDisabled && may(`disable${kind}`),
      () => ask('Disable', state, EFFECTS[kind].disable),
    ],
    [
      'Remove',
      may(isUser ? 'removeUser' : 'removeMembers'),
      () => ask('Remove', { action: `remove${kind}`, name }, removal),
    ],
  ];
  return (
    <td class="buttons">
      {buttons.map(
        ([label, isOffered, act]) =>
          isOffered && <Button key={label} label={label} isQuiet onClick={act} />,
      )}
    </td>
  );
}

function Row(props: { kind: Kind; holder: Holder; may: May }) {
  const { name, policies, groups, isDisabled, hasOwnRights, signIn } = props.holder;
  return (
    <tr>
      <td class="strong">
        <span class="chips">
          <Name text={signIn?.name ?? name} />
          {isDisabled && <Badge tone="warning">Disabled</Badge>}
        </span>
        {signIn && (
          <p class="detail">
            <Name text={`${name}, signed in ${date(signIn.atMs)}`} />
          </p>
        )}
      </td>
      <td>
        <span class="chips">
          <Name text={policies.join(', ') || NONE} />
          {hasOwnRights && <Badge>Own rights</Badge>}
        </span>
      </td>
      {groups && (
        <td>
          <span class="chips">
            <Name text={groups.join(', ') || NONE} />
          </span>
        </td>
      )}
      <Actions {...props} />
    </tr>
  );
}

export function UsersPage({ params, may }: PageProps) {
  const group = params.get('group');
  return (
    <>
      <Header
        title={group ? `Members of ${group}` : 'Users'}
        above={group && <a href={link('users')}>Users</a>}
      >
        {may('putUser') && !group && (
          <NewButton label="New user" onClick={() => edit('User', may)} />
        )}
      </Header>
      <List<UserSummary>
        title="Users, and what they may do"
        path="store/users"
        query={{ group }}
        head={['User', 'Policies', 'Groups', '_Actions']}
      >
        {(user) => <Row key={user.name} kind="User" holder={user} may={may} />}
      </List>
    </>
  );
}

export const UserGroupsPage = ({ may }: PageProps) => (
  <>
    <Header title="Groups">
      {may('addMembers') && <NewButton label="New group" onClick={() => edit('Group', may)} />}
    </Header>
    <List<GroupSummary>
      title="To add a member, edit that user"
      path="store/groups"
      head={['Group', 'Policies', '_Actions']}
    >
      {(group) => <Row key={group.name} kind="Group" holder={group} may={may} />}
    </List>
  </>
);
