import type { RedundancyChoice } from '../../../src/api/store.js';
import { useResource } from '../../api.js';
import { Button } from '../../components/basics.js';
import { textOf } from '../../components/dialog.js';
import { decimal } from '../../format.js';
import { lossText } from '../redundancy.js';
import { edit, type SectionProps, SettingCard, type Shown } from './change.js';

function effectOf({ survives, spaceFactor }: RedundancyChoice): string {
  const loss = lossText(survives);
  const safety = loss ? `Survives the loss of ${loss}` : 'One failed drive can lose data';
  return `${safety}. 1 GiB takes ${decimal(spaceFactor)} GiB.`;
}

/** The empty value follows the cluster. `value` stays a choice, also if it is no usual policy. */
export function RedundancyField({ value = '' }: { value?: string | undefined }) {
  const { data } = useResource<{ items: readonly RedundancyChoice[] }>('store/redundancies');
  const choices = data?.items ?? [];
  const own = choices.find(({ isDefault }) => isDefault);
  const others = choices.filter(({ isDefault }) => !isDefault).map(({ policy }) => policy);
  return (
    <fieldset class="picker choices">
      <legend>Redundancy</legend>
      {[...new Set(['', value, ...others])].map((policy) => {
        const choice = policy === '' ? own : choices.find((one) => one.policy === policy);
        return (
          <label key={policy} class="check">
            <input
              type="radio"
              name="redundancy"
              value={policy}
              defaultChecked={policy === value}
            />
            <span>
              {policy || `As the whole store${own ? `: ${own.policy}` : ''}`}{' '}
              <span class="detail">{choice && effectOf(choice)}</span>
            </span>
          </label>
        );
      })}
    </fieldset>
  );
}

function editRedundancy(shown: Shown<string | null>): void {
  edit(shown, {
    title: `The redundancy of ${shown.bucket}`,
    body: (
      <>
        <p>Only new objects get this policy.</p>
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
