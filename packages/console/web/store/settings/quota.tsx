import type { BucketQuota } from '../../../src/api/settings.js';
import { Button } from '../../components/basics.js';
import { Choice, NumberField } from '../../components/dialog.js';
import { bytes, plural } from '../../format.js';
import { edit, numberOf, type SectionProps, SettingCard, type Shown } from './change.js';

const UNITS = ['Bytes', 'KiB', 'MiB', 'GiB', 'TiB'].map(
  (name, power) => [`${1024 ** power}`, name] as const,
);

/** The largest unit that shows the size exactly, so that saving it unchanged changes nothing. */
function unitOf(size: number | null): number {
  if (size === null) return 1024 ** 3;
  return UNITS.map(([unit]) => Number(unit)).findLast((unit) => size % unit === 0) ?? 1;
}

function editQuota(shown: Shown<BucketQuota>): void {
  const { bytes: size, objects } = shown.value;
  const unit = unitOf(size);
  edit(shown, {
    title: `The quota of ${shown.bucket}`,
    body: (
      <>
        <p>A write that would exceed a limit is refused. An empty field means no limit.</p>
        <div class="copyable">
          <NumberField label="Size" name="size" value={size && size / unit} min={0} />
          <Choice label="Unit" name="unit" options={UNITS} value={`${unit}`} />
        </div>
        <NumberField label="Objects" name="objects" value={objects} min={0} />
      </>
    ),
    changeOf(fields) {
      const entered = numberOf(fields, 'size');
      const limit = entered && entered * Number(fields.get('unit'));
      return { action: 'setQuota', quota: { bytes: limit, objects: numberOf(fields, 'objects') } };
    },
  });
}

function quotaText(quota: BucketQuota): string {
  const limits = [
    ...(quota.bytes === null ? [] : [bytes(quota.bytes)]),
    ...(quota.objects === null ? [] : [plural(quota.objects, 'object')]),
  ];
  return limits.length === 0 ? 'There is no limit.' : `At most ${limits.join(' and ')}.`;
}

export const QuotaCard = (props: SectionProps<BucketQuota>) => (
  <SettingCard
    title="Quota"
    {...props}
    actions={(shown) => <Button label="Edit" onClick={() => editQuota(shown)} />}
  >
    {({ value }) => <p class="line">{quotaText(value)}</p>}
  </SettingCard>
);
