import type { BucketGrant, PublicAccessBlock } from '../../../src/api/settings.js';
import { Badge, Button, Document, Name, Table } from '../../components/basics.js';
import { Check } from '../../components/dialog.js';
import { edit, type SectionProps, SettingCard, type Shown } from './change.js';

type Policy = { readonly text: string; readonly isPublic: boolean } | null;

function editPolicy(shown: Shown<Policy>): void {
  edit(shown, {
    title: `The policy of ${shown.bucket}`,
    isWide: true,
    body: (
      <label class="field">
        <span>Policy, in Amazon's language</span>
        <textarea
          name="policy"
          rows={16}
          required
          spellcheck={false}
          defaultValue={shown.value?.text ?? ''}
        />
      </label>
    ),
    changeOf: (fields) => ({ action: 'setPolicy', policy: String(fields.get('policy')) }),
  });
}

function allowDownloads(shown: Shown<Policy>): void {
  edit(shown, {
    title: `Allow public downloads from ${shown.bucket}?`,
    body: <p>The bucket gets a policy that lets anyone read its objects, but not list them.</p>,
    label: 'Continue',
    changeOf: () => ({ action: 'setPolicy', policy: 'download' }),
  });
}

function removePolicy(shown: Shown<Policy>): void {
  edit(shown, {
    title: `Remove the policy of ${shown.bucket}?`,
    body: <p>What it allows ends, and what it denies is no longer denied.</p>,
    label: 'Remove policy',
    isDangerous: true,
    changeOf: () => ({ action: 'setPolicy', policy: null }),
  });
}

export const PolicyCard = (props: SectionProps<Policy>) => (
  <SettingCard
    title="Policy"
    {...props}
    actions={(shown) => (
      <>
        {shown.value === null ? (
          <Button label="Allow public downloads" onClick={() => allowDownloads(shown)} />
        ) : (
          <Button label="Remove" onClick={() => removePolicy(shown)} />
        )}
        <Button label={shown.value ? 'Edit' : 'Write a policy'} onClick={() => editPolicy(shown)} />
      </>
    )}
  >
    {({ value }) =>
      value === null ? (
        <p class="line">The bucket has no policy.</p>
      ) : (
        <div class="body">
          {value.isPublic && (
            <p>
              <Badge tone="warning">Public</Badge>
            </p>
          )}
          <Document text={value.text} />
        </div>
      )
    }
  </SettingCard>
);

const GROUPS: Readonly<Record<string, string>> = {
  AllUsers: 'Anyone',
  AuthenticatedUsers: 'Anyone with an access key',
};

function removePublicGrants(shown: Shown<readonly BucketGrant[]>): void {
  edit(shown, {
    title: `Remove the public grants of ${shown.bucket}?`,
    body: <p>The grants to single users stay, and so do the policy and the ACLs of objects.</p>,
    label: 'Remove grants',
    changeOf: () => ({ action: 'removePublicGrants' }),
  });
}

export const AclCard = (props: SectionProps<readonly BucketGrant[]>) => (
  <SettingCard
    title="ACL"
    {...props}
    actions={(shown) =>
      shown.value.some(({ isPublic }) => isPublic) && (
        <Button label="Remove public grants" onClick={() => removePublicGrants(shown)} />
      )
    }
  >
    {({ value }) => (
      <Table head={['Grantee', 'Permission']}>
        {value.map(({ grantee, isGroup, isPublic, permission }) => (
          <tr key={`${isGroup} ${permission} ${grantee}`}>
            <td>
              {isGroup ? (
                <Badge tone={isPublic ? 'warning' : 'neutral'}>{GROUPS[grantee] ?? grantee}</Badge>
              ) : (
                <Name text={grantee} />
              )}
            </td>
            <td class="mono">{permission}</td>
          </tr>
        ))}
      </Table>
    )}
  </SettingCard>
);

const BLOCKS = [
  ['blockPublicAcls', 'Refuse new public ACLs'],
  ['ignorePublicAcls', 'Ignore the public ACLs that exist'],
  ['blockPublicPolicy', 'Refuse a new public policy'],
  ['restrictPublicBuckets', 'Ignore what a public policy allows'],
] as const;

function editBlock(shown: Shown<PublicAccessBlock>): void {
  edit(shown, {
    title: `Block public access to ${shown.bucket}`,
    body: BLOCKS.map(([name, label]) => (
      <Check key={name} label={label} name={name} isChecked={shown.value[name]} />
    )),
    changeOf(fields) {
      const block = { ...shown.value };
      for (const [name] of BLOCKS) block[name] = fields.has(name);
      return { action: 'setPublicAccessBlock', block };
    },
  });
}

export const BlockCard = (props: SectionProps<PublicAccessBlock>) => (
  <SettingCard
    title="Public access block"
    {...props}
    actions={(shown) => <Button label="Edit" onClick={() => editBlock(shown)} />}
  >
    {({ value }) => (
      <p class="line">
        {BLOCKS.flatMap(([name, label]) => (value[name] ? `${label}.` : [])).join(' ') ||
          'Nothing is blocked.'}
      </p>
    )}
  </SettingCard>
);
