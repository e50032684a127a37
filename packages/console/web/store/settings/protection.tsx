/** Versioning, object lock and default encryption. */
import type { DefaultRetention } from '../../../src/api/settings.js';
import { ApiError } from '../../api.js';
import { Button } from '../../components/basics.js';
import { Choice, NumberField } from '../../components/dialog.js';
import { plural } from '../../format.js';
import { edit, numberOf, type SectionProps, SettingCard, type Shown } from './change.js';

type Versioning = 'enabled' | 'suspended' | null;
type Lock = { readonly defaultRetention: DefaultRetention | null } | null;

const VERSIONING = {
  enabled: 'Enabled: earlier versions of objects are kept.',
  suspended: 'Suspended: the versions that exist stay, and no further ones are kept.',
  off: 'Off: an object that is replaced or deleted is gone.',
};

function toggleVersioning(shown: Shown<Versioning>): void {
  const isOn = shown.value === 'enabled';
  const verb = isOn ? 'Suspend' : 'Enable';
  const effect = isOn
    ? 'The versions that exist stay. What is written from now on can be replaced permanently.'
    : 'Earlier versions take space until you or a lifecycle rule delete them.';
  edit(shown, {
    title: `${verb} versioning of ${shown.bucket}?`,
    body: <p>{effect}</p>,
    label: `${verb} versioning`,
    changeOf: () => ({ action: 'setVersioning', versioning: isOn ? 'suspended' : 'enabled' }),
  });
}

export const VersioningCard = (props: SectionProps<Versioning> & { isLocked: boolean }) => (
  <SettingCard
    title="Versioning"
    bucket={props.bucket}
    setting={props.setting}
    actions={(shown) =>
      !props.isLocked && (
        <Button
          label={shown.value === 'enabled' ? 'Suspend' : 'Enable'}
          onClick={() => toggleVersioning(shown)}
        />
      )
    }
  >
    {({ value }) => <p class="line">{VERSIONING[value ?? 'off']}</p>}
  </SettingCard>
);

const MODES = [
  ['', 'None'],
  ['GOVERNANCE', 'Governance: a key with the right can bypass it'],
  ['COMPLIANCE', 'Compliance: nobody can bypass it'],
] as const;
const UNITS = [
  ['days', 'Days'],
  ['years', 'Years'],
] as const;

function retentionOf(fields: FormData): DefaultRetention | null {
  const [mode, length] = [fields.get('mode'), numberOf(fields, 'length')];
  if (mode !== 'GOVERNANCE' && mode !== 'COMPLIANCE') {
    if (length === null) return null;
    throw new ApiError(400, 'Choose a mode, or leave the length empty.');
  }
  if (length === null) throw new ApiError(400, 'Enter the length of the retention.');
  return fields.get('unit') === 'years' ? { mode, years: length } : { mode, days: length };
}

function editLock(shown: Shown<Lock>): void {
  const { mode, days, years } = shown.value?.defaultRetention ?? {};
  edit(shown, {
    title: `Object lock of ${shown.bucket}`,
    body: (
      <>
        <p>A default retention applies to new versions. Those that exist keep theirs.</p>
        <Choice label="Default retention" name="mode" options={MODES} value={mode} />
        <div class="copyable">
          <NumberField label="Length" name="length" value={days ?? years} min={1} />
          <Choice label="Unit" name="unit" options={UNITS} value={years ? 'years' : 'days'} />
        </div>
      </>
    ),
    changeOf: (fields) => ({ action: 'setLock', defaultRetention: retentionOf(fields) }),
  });
}

function lockText(lock: Lock, isVersioned: boolean): string {
  if (lock === null) return isVersioned ? 'Off.' : 'Off. It needs versioning.';
  if (lock.defaultRetention === null) return 'Enabled, without a default retention.';
  const { mode, days, years = 0 } = lock.defaultRetention;
  const length = days === undefined ? plural(years, 'year') : plural(days, 'day');
  return `New versions are retained for ${length}, in ${mode.toLowerCase()} mode.`;
}

export const LockCard = (props: SectionProps<Lock> & { isVersioned: boolean }) => (
  <SettingCard
    title="Object lock"
    bucket={props.bucket}
    setting={props.setting}
    actions={(shown) =>
      props.isVersioned && (
        <Button label={shown.value ? 'Edit' : 'Enable'} onClick={() => editLock(shown)} />
      )
    }
  >
    {({ value }) => <p class="line">{lockText(value, props.isVersioned)}</p>}
  </SettingCard>
);

function toggleEncryption(shown: Shown<boolean>): void {
  const verb = shown.value ? 'Disable' : 'Enable';
  const effect = shown.value
    ? 'New objects are encrypted only if their writer asks for it. Encrypted ones stay so.'
    : "New objects cannot be read without the store's master key, nor by Ozone's clients, which " +
      'can no longer write here. Existing objects stay as they are.';
  edit(shown, {
    title: `${verb} default encryption of ${shown.bucket}?`,
    body: <p>{effect}</p>,
    label: `${verb} encryption`,
    changeOf: () => ({ action: 'setEncryption', isEncrypted: !shown.value }),
  });
}

export const EncryptionCard = (props: SectionProps<boolean>) => (
  <SettingCard
    title="Default encryption"
    {...props}
    actions={(shown) => (
      <Button label={shown.value ? 'Disable' : 'Enable'} onClick={() => toggleEncryption(shown)} />
    )}
  >
    {({ value }) => (
      <p class="line">
        {value ? "New objects are encrypted with the store's key (SSE-S3)." : 'Off.'}
      </p>
    )}
  </SettingCard>
);
