/** The dialogs for an object's tags, retention and legal hold. */
import type { ObjectReport } from '../../../src/api/store.js';
import { ApiError, request } from '../../api.js';
import { Button } from '../../components/basics.js';
import { Check, Choice, confirming, dialog, Field, textOf } from '../../components/dialog.js';
import { TagFields, tagsOf } from '../tag-fields.js';

export type Current = NonNullable<ObjectReport['current']>;
type Shown = Current & { readonly bucket: string };

const MAX_TAGS = 10;
const MODES = [
  ['', 'None'],
  ['GOVERNANCE', 'Governance'],
  ['COMPLIANCE', 'Compliance'],
] as const;

async function send({ bucket, key, revision }: Shown, change: object): Promise<string> {
  await request('POST', 'store/object', { body: { bucket, key, revision, ...change } });
  return `Changed ${key}`;
}

function editTags(object: Shown): void {
  const run = (fields: FormData) =>
    send(object, { action: 'setTags', tags: tagsOf(fields, object.tags) });
  dialog.set({
    title: 'Edit the tags',
    body: <TagFields tags={object.tags} max={MAX_TAGS} />,
    action: { label: 'Save', run },
  });
}

/** For a field of the type `datetime-local`. */
const localTime = (ms: number): string =>
  new Date(ms - 60_000 * new Date(ms).getTimezoneOffset()).toISOString().slice(0, 16);

function editRetention(object: Shown): void {
  const { retention: before, editable } = object;
  const shownTime = before && localTime(before.untilMs);
  const run = (fields: FormData) => {
    const [mode, until] = [textOf(fields, 'mode'), textOf(fields, 'until')];
    if (mode && !until) throw new ApiError(400, 'Say until when the version is retained.');
    const untilMs = until === shownTime ? before?.untilMs : Date.parse(until);
    const change = {
      action: 'setRetention',
      retention: mode ? { mode, untilMs } : null,
      bypass: fields.has('bypass'),
    };
    return confirming('Confirm the retention', (confirm) => send(object, { ...change, confirm }));
  };
  dialog.set({
    title: 'Edit the retention',
    body: (
      <>
        <p>This version cannot be deleted until then. A retention can always be extended.</p>
        <Choice label="Mode" name="mode" options={MODES} value={before?.mode ?? 'GOVERNANCE'} />
        <Field
          label="Until, in your time zone"
          name="until"
          type="datetime-local"
          value={shownTime}
          isOptional
        />
        {before?.mode === 'GOVERNANCE' && editable?.includes('bypass') && (
          <Check label="Bypass the present retention, to shorten or replace it" name="bypass" />
        )}
      </>
    ),
    action: { label: 'Save', run },
  });
}

function editHold(object: Shown): void {
  const run = (fields: FormData) =>
    send(object, { action: 'setLegalHold', isOn: fields.has('isOn') });
  dialog.set({
    title: 'Edit the legal hold',
    body: (
      <Check label="Nobody may delete this version" name="isOn" isChecked={object.hasLegalHold} />
    ),
    action: { label: 'Save', run },
  });
}

const EDITORS = [
  ['tags', 'Edit tags', editTags],
  ['retention', 'Edit retention', editRetention],
  ['legalHold', 'Edit legal hold', editHold],
] as const;

export const EditButtons = ({ object }: { object: Shown }) => (
  <>
    {EDITORS.map(
      ([part, label, edit]) =>
        object.editable?.includes(part) && (
          <Button key={part} label={label} onClick={() => edit(object)} />
        ),
    )}
  </>
);
