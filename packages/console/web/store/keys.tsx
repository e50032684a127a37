import type { AccessKeySummary, Page } from '../../src/api/store.js';
import { request, useResource } from '../api.js';
import { Badge, Card, Header, Loaded, Name, Table } from '../components/basics.js';
import { Check, Copyable, dialog, Field, textOf } from '../components/dialog.js';
import { Icon } from '../components/icon.js';
import { Pager, usePaging } from '../components/pager.js';
import { date } from '../format.js';

function createKey(): void {
  const run = async (fields: FormData) => {
    const buckets = textOf(fields, 'buckets')
      .split(/[\s,]+/)
      .filter((name) => name !== '');
    const body = {
      user: textOf(fields, 'user'),
      isAdmin: fields.has('isAdmin'),
      isReadOnly: fields.has('isReadOnly'),
      buckets: buckets.length === 0 ? null : buckets,
    };
    const { id, secret } = await request<{ id: string; secret: string }>('POST', 'store/keys', {
      body,
    });
    return {
      title: 'The access key is ready',
      body: (
        <>
          <p>Copy the secret now. The console does not show it again.</p>
          <Copyable label="Access key" value={id} />
          <Copyable label="Secret key" value={secret} />
        </>
      ),
    };
  };
  dialog.set({
    title: 'New access key',
    body: (
      <>
        <p>A key can use the buckets that its user owns. To share a bucket, name its owner.</p>
        <Field label="User" name="user" />
        <Field
          label="Only these buckets"
          name="buckets"
          hint="Optional: photos, backups"
          isOptional
        />
        <Check label="Read-only" name="isReadOnly" />
        <Check label="Administrator, with the buckets of all users" name="isAdmin" />
      </>
    ),
    action: { label: 'Create key', run },
  });
}

function revoke({ id, user }: AccessKeySummary): void {
  const run = async () => {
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

function bucketsOf({ buckets, hasPolicy, isAdmin, parentId }: AccessKeySummary): string {
  if (parentId !== undefined) return `At most those of ${parentId}`;
  if (buckets !== null) return buckets.join(', ');
  if (hasPolicy) return 'As its policy says';
  return isAdmin ? 'All' : 'Own';
}

export function KeysPage() {
  const paging = usePaging<string>('');
  const resource = useResource<Page<AccessKeySummary>>('store/keys', { cursor: paging.cursor });
  return (
    <>
      <Header title="Access keys">
        <button type="button" class="primary" onClick={createKey}>
          <Icon name="plus" />
          New key
        </button>
      </Header>
      <Loaded resource={resource}>
        {({ items, next }) => (
          <Card title="For S3 and this console">
            <Table head={['Access key', 'User', 'Access', 'Buckets', '@Created', '_Actions']}>
              {items.map((key) => (
                <tr key={key.id}>
                  <td class="mono">
                    <Name text={key.id} />
                  </td>
                  <td class="strong">
                    <Name text={key.user} />
                  </td>
                  <td>
                    <span class="chips">
                      {key.isAdmin && <Badge tone="accent">Administrator</Badge>}
                      {key.hasPolicy && <Badge>Policy</Badge>}
                      {key.isReadOnly && <Badge>Read-only</Badge>}
                      {key.parentId && <Badge>Service account</Badge>}
                      {!key.isReadOnly && !key.hasPolicy && !key.parentId && (
                        <Badge>Read and write</Badge>
                      )}
                      {key.isUnusable && <Badge>Disabled or expired</Badge>}
                    </span>
                  </td>
                  <td>
                    <Name text={bucketsOf(key)} />
                  </td>
                  <td class="when">{date(key.createdMs)}</td>
                  <td class="buttons">
                    <button type="button" class="quiet" onClick={() => revoke(key)}>
                      Revoke
                    </button>
                  </td>
                </tr>
              ))}
            </Table>
            <Pager paging={paging} next={next} />
          </Card>
        )}
      </Loaded>
    </>
  );
}
