import type { LifecycleRule } from '../../../src/api/settings.js';
import { Badge, Button, IconButton, Name, Table } from '../../components/basics.js';
import { Check, Field, NumberField, textOf } from '../../components/dialog.js';
import { count, plural } from '../../format.js';
import { edit, numberOf, type SectionProps, SettingCard, type Shown } from './change.js';

type Rules = Shown<readonly LifecycleRule[]>;

function editRule(shown: Rules, rule?: LifecycleRule): void {
  const number = (label: string, name: keyof LifecycleRule & `${string}${'Days' | 'Versions'}`) => (
    <NumberField label={label} name={name} value={rule?.[name]} min={1} />
  );
  edit(shown, {
    title: rule ? `The rule ${rule.id}` : 'New lifecycle rule',
    body: (
      <>
        {rule === undefined && <Field label="Name" name="id" />}
        <Field
          label="Prefix"
          name="prefix"
          hint="Empty for the whole bucket"
          value={rule?.prefix}
          isOptional
        />
        {number('Expire objects after days', 'expireAfterDays')}
        {number('Delete earlier versions after days', 'noncurrentDays')}
        {number('But keep this many of them', 'keptVersions')}
        {number('Abort incomplete uploads after days', 'abortUploadsAfterDays')}
        <Check
          label="Remove delete markers that have no versions"
          name="expiresDeleteMarkers"
          isChecked={rule?.expiresDeleteMarkers}
        />
      </>
    ),
    changeOf: (fields) => ({
      action: rule ? 'editRule' : 'addRule',
      rule: {
        id: rule?.id ?? textOf(fields, 'id'),
        isEnabled: rule?.isEnabled ?? true,
        // White space is part of a prefix: without it, the rule would match more keys.
        prefix: String(fields.get('prefix')),
        expireAfterDays: numberOf(fields, 'expireAfterDays'),
        expiresDeleteMarkers: fields.has('expiresDeleteMarkers'),
        noncurrentDays: numberOf(fields, 'noncurrentDays'),
        keptVersions: numberOf(fields, 'keptVersions'),
        abortUploadsAfterDays: numberOf(fields, 'abortUploadsAfterDays'),
      },
    }),
  });
}

const VERBS = {
  enableRule: ['Enable', 'It also applies to the objects that are old enough already.'],
  disableRule: ['Disable', 'It stays, and has no effect until you enable it.'],
  deleteRule: ['Delete', 'The other rules stay, and no object is deleted.'],
} as const;

function changeRule(shown: Rules, { id }: LifecycleRule, action: keyof typeof VERBS): void {
  const [verb, effect] = VERBS[action];
  edit(shown, {
    title: `${verb} the rule ${id}?`,
    body: <p>{effect}</p>,
    label: `${verb} rule`,
    isDangerous: action !== 'disableRule',
    changeOf: () => ({ action, id }),
  });
}

const present = (texts: readonly (string | false)[]) => texts.filter((text) => text !== false);

function scopeOf({ prefix, tags, sizeGreaterThan, sizeLessThan }: LifecycleRule): string[] {
  const parts = present([
    prefix !== '' && `Prefix “${prefix}”`,
    ...tags.map(([name, value]) => `Tag “${name}” is “${value}”`),
    sizeGreaterThan !== null && `Larger than ${count(sizeGreaterThan)} bytes`,
    sizeLessThan !== null && `Smaller than ${count(sizeLessThan)} bytes`,
  ]);
  return parts.length > 0 ? parts : ['The whole bucket'];
}

function effectsOf(rule: LifecycleRule): string[] {
  const { expireAfterDays: days, expireAtMs, noncurrentDays, keptVersions } = rule;
  const { abortUploadsAfterDays: abortDays } = rule;
  const after = noncurrentDays ? ` after ${plural(noncurrentDays, 'day')}` : '';
  const kept = keptVersions === null ? '' : `, except the newest ${count(keptVersions)}`;
  return present([
    days !== null && `Expires objects after ${plural(days, 'day')}`,
    expireAtMs !== null &&
      `Expires objects from ${new Date(expireAtMs).toISOString().split('T')[0]} (UTC)`,
    noncurrentDays !== null && `Deletes earlier versions${after}${kept}`,
    rule.expiresDeleteMarkers && 'Removes delete markers that have no versions',
    abortDays !== null && `Aborts incomplete uploads after ${plural(abortDays, 'day')}`,
  ]);
}

const Lines = ({ texts }: { texts: readonly string[] }) => (
  <td>
    {texts.map((text) => (
      <p key={text}>
        <Name text={text} />
      </p>
    ))}
  </td>
);

const Row = ({ shown, rule }: { shown: Rules; rule: LifecycleRule }) => (
  <tr>
    <td class="strong">
      <span class="chips">
        <Name text={rule.id} />
        {!rule.isEnabled && <Badge>Disabled</Badge>}
      </span>
      {shown.canChange && !rule.isEditable && <p class="detail">Edit it with an S3 client.</p>}
    </td>
    <Lines texts={scopeOf(rule)} />
    <Lines texts={effectsOf(rule)} />
    <td class="buttons">
      {shown.canChange && (
        <>
          {rule.isEditable && <Button label="Edit" isQuiet onClick={() => editRule(shown, rule)} />}
          <Button
            label={rule.isEnabled ? 'Disable' : 'Enable'}
            isQuiet
            onClick={() => changeRule(shown, rule, rule.isEnabled ? 'disableRule' : 'enableRule')}
          />
          <IconButton
            icon="trash"
            label={`Delete ${rule.id}`}
            onClick={() => changeRule(shown, rule, 'deleteRule')}
          />
        </>
      )}
    </td>
  </tr>
);

export const LifecycleCard = (props: SectionProps<readonly LifecycleRule[]>) => (
  <SettingCard
    title="Lifecycle"
    {...props}
    actions={(shown) => <Button label="New rule" onClick={() => editRule(shown)} />}
  >
    {(shown) =>
      shown.value.length === 0 ? (
        <p class="line">There are no rules, so nothing expires.</p>
      ) : (
        <div class="rules">
          <Table head={['Rule', 'Applies to', 'Effect', '_Actions']}>
            {shown.value.map((rule) => (
              <Row key={rule.id} shown={shown} rule={rule} />
            ))}
          </Table>
        </div>
      )
    }
  </SettingCard>
);
