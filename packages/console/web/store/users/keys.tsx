import type { AccessKeySummary } from '../../../src/api/store.js';
import { request, useResource } from '../../api.js';
import { Badge, Button, Header, Name, NewButton } from '../../components/basics.js';
import {
  Check,
  Choice,
  Copyable,
  type DialogSpec,
  dialog,
  Field,
  NumberField,
  textOf,
} from '../../components/dialog.js';
import { date } from '../../format.js';
import { link, type PageProps, pageUrl } from '../../router.js';
import { ask, List, Picker, send } from './lists.js';
import { PolicyEditor } from './policies.js';

const ACCESS = [
  ['write', 'Read and write'],
  ['read', 'Read only'],
] as const;

function Endpoint() {
  const { data } = useResource<{ url: string | null }>('store/endpoint', { page: pageUrl() });
  if (data === undefined) return null;
  return data.url === null ? (
    <p class="detail">
      The console does not know where clients reach S3. Start it with <code>--console-s3-url</code>.
    </p>
  ) : (
    <Copyable label="S3 endpoint" value={data.url} />
  );
}

async function create(path: string, body: object): Promise<DialogSpec> {
  const { id, secret } = await request<{ id: string; secret: string }>('POST', path, { body });
  return {
    title: 'The access key is ready',
    body: (
      <>
        <p>Copy the secret now. The console does not show it again.</p>
        <Copyable label="Access key" value={id} />
        <Copyable label="Secret key" value={secret} />
        <Endpoint />
      </>
    ),
  };
}

function createKey(user: string): void {
  const run = (fields: FormData) =>
    create('store/keys', {
      user: textOf(fields, 'user'),
      isAdmin: fields.has('isAdmin'),
      isReadOnly: fields.get('access') === 'read',
      buckets: fields.has('buckets') ? fields.getAll('buckets') : null,
      grantsBuckets: true,
    });
  dialog.set({
    title: 'New access key',
    body: (
      <>
        <p>
          For an application, give its name and choose its buckets. Without a choice, the key can
          use the buckets that this name owns. A key for someone on the page Users has at most that
          user's rights, and ends with the user.
        </p>
        <Field label="User or application" name="user" value={user} />
        <Picker label="Only these buckets" name="buckets" value={[]} />
        <Choice label="Access" name="access" options={ACCESS} />
        <Check label="Administrator, with the buckets of all users" name="isAdmin" />
      </>
    ),
    action: { label: 'Create key', run },
  });
}

function createAccount(user: string | undefined): void {
  const run = (fields: FormData) =>
    create('store/accounts', {
      user,
      name: textOf(fields, 'name') || undefined,
      days: Number(textOf(fields, 'days')) || undefined,
      policy: textOf(fields, 'policy') || undefined,
    });
  dialog.set({
    title: 'New access key',
    body: (
      <>
        <p>It has the present rights of its user, and ends with that user.</p>
        <Field label="Name" name="name" hint="Optional: what it is for" isOptional />
        <NumberField label="Expires after days (optional)" name="days" min={1} value={null} />
        <PolicyEditor label="A policy that narrows it (optional)" value="" isOptional />
      </>
    ),
    action: { label: 'Create key', run },
  });
}

function changeSecret(name: string): void {
  const run = (fields: FormData) =>
    send({ action: 'setUser', name, secret: textOf(fields, 'secret') }, 'Changed');
  dialog.set({
    title: 'Change your secret key',
    body: (
      <>
        <p>You then log in again. Your shared links end, and your other keys stay.</p>
        <Field label="New secret key" name="secret" type="password" hint="8 characters or more" />
      </>
    ),
    action: { label: 'Change', run },
  });
}

function revoke({ id, user }: AccessKeySummary, isAdmin: boolean): void {
  const run = async () => {
    if (!isAdmin) return await send({ action: 'removeAccount', name: id }, 'Revoked');
    await request('DELETE', 'store/keys', { query: { id } });
    return `Revoked ${id}`;
  };
  dialog.set({
    title: `Revoke this key of ${user}?`,
    body: (
      <p>
        <code>
          <Name text={id} />
        </code>{' '}
        stops working at once, and so do its service accounts, sessions and share links.
      </p>
    ),
    action: { label: 'Revoke key', isDangerous: true, run },
  });
}

function bucketsOf({ buckets, hasPolicy, policies, isAdmin, parentId }: AccessKeySummary): string {
  if (buckets !== null) return buckets.join(', ');
  if (parentId !== undefined) return "At most its user's";
  if (hasPolicy) return `By ${policies?.join(', ') ?? 'policy'}`;
  return isAdmin ? 'All' : 'Own';
}

const Traits = ({
  isAdmin,
  hasPolicy,
  isReadOnly,
  parentId,
  isUnusable,
  isDisabled,
}: AccessKeySummary) => (
  <span class="chips">
    {isAdmin && <Badge tone="accent">Administrator</Badge>}
    {hasPolicy && <Badge>Policy</Badge>}
    {isReadOnly && <Badge>Read-only</Badge>}
    {parentId && <Badge>Service account</Badge>}
    {!isReadOnly && !hasPolicy && !parentId && <Badge>Read and write</Badge>}
    {isUnusable && <Badge tone="warning">{isDisabled ? 'Disabled' : 'Expired'}</Badge>}
  </span>
);

function StateButton({ id, isDisabled }: AccessKeySummary) {
  const [verb, effect] = isDisabled
    ? ['Enable', 'It works again.']
    : ['Disable', 'It stops working until you enable it.'];
  return (
    <Button
      label={verb}
      isQuiet
      onClick={() => ask(verb, { action: 'setAccount', name: id, disabled: !isDisabled }, effect)}
    />
  );
}

/** All keys for an administrator, and otherwise the service accounts of one user. */
export function KeysPage({ params, permissions: { manageKeys }, user: own, may }: PageProps) {
  const user = params.get('user') ?? undefined;
  const isOfAll = manageKeys && !user;
  const whose = user ? 'Account' : 'OwnAccount';
  return (
    <>
      <Header
        title={user ? `Keys of ${user}` : 'Access keys'}
        above={user && <a href={link('users')}>Users</a>}
      >
        {!user && may('changeOwnSecret') && (
          <Button label="Change my secret" onClick={() => changeSecret(own)} />
        )}
        {(manageKeys || may(`create${whose}`)) && (
          <NewButton
            label="New key"
            onClick={() => (isOfAll ? createKey(own) : createAccount(user))}
          />
        )}
      </Header>
      <List<AccessKeySummary>
        title="For S3 and this console"
        path={isOfAll ? 'store/keys' : 'store/accounts'}
        query={{ user }}
        hasSearch={!isOfAll}
        head={[
          'Access key',
          ...(isOfAll ? ['User'] : []),
          'Access',
          'Buckets',
          '@Created',
          '_Actions',
        ]}
      >
        {(key) => (
          <tr key={key.id}>
            <td class="mono">
              <Name text={key.id} />
              {key.name && (
                <p class="detail">
                  <Name text={key.name} />
                </p>
              )}
            </td>
            {isOfAll && (
              <td class="strong">
                <Name text={key.user} />
              </td>
            )}
            <td>
              <Traits {...key} />
              {key.expiresMs && <p class="detail">Until {date(key.expiresMs)}</p>}
            </td>
            <td>
              <Name text={bucketsOf(key)} />
            </td>
            <td class="when">{date(key.createdMs)}</td>
            <td class="buttons">
              {key.parentId && may('changeAccount') && <StateButton {...key} />}
              {(manageKeys || may(`remove${whose}`)) && (
                <Button label="Revoke" isQuiet onClick={() => revoke(key, manageKeys)} />
              )}
            </td>
          </tr>
        )}
      </List>
    </>
  );
}
