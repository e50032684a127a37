import { Button } from '../../components/basics.js';
import { Field, textOf } from '../../components/dialog.js';
import { edit, type SectionProps, SettingCard, type Shown } from './change.js';

export const RedundancyField = ({ value }: { value?: string | undefined }) => (
  <Field
    label="Redundancy"
    name="redundancy"
    hint="Optional: replicas, rs-2-1 or mirror-2"
    value={value}
    isOptional
  />
);

function editRedundancy(shown: Shown<string | null>): void {
  edit(shown, {
    title: `The redundancy of ${shown.bucket}`,
    body: (
      <>
        <p>Only new objects get this policy. With an empty field they follow the cluster.</p>
        <RedundancyField value={shown.value ?? undefined} />
      </>
    ),
    changeOf: (fields) => ({
      action: 'setRedundancy',
      policy: textOf(fields, 'redundancy') || null,
    }),
  });
}

export const RedundancyCard = (props: SectionProps<string | null>) => (
  <SettingCard
    title="Redundancy"
    {...props}
    actions={(shown) => <Button label="Edit" onClick={() => editRedundancy(shown)} />}
  >
    {({ value }) => (
      <p class="line">
        New objects{' '}
        {value === null ? 'follow the policy of the cluster' : `are stored with ${value}`}.
      </p>
    )}
  </SettingCard>
);
