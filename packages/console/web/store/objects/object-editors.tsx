/** The dialogs for an object's tags, retention and legal hold. */
import { useState } from 'preact/hooks';
import type { ObjectReport } from '../../../src/api/store.js';
import { ApiError, request } from '../../api.js';
import { Button, IconButton } from '../../components/basics.js';
import { Check, Choice, confirming, dialog, Field, textOf } from '../../components/dialog.js';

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

function TagFields({ tags }: Pick<Current, 'tags'>) {
  const [rows, setRows] = useState([...Array(tags.length || 1).keys()]);
  return (
    <>
      {rows.map((row, at) => (
        <div key={row} class="copyable">
          <Field label={`Name ${at + 1}`} name="name" value={tags[row]?.[0]} isOptional />
          <Field label={`Value ${at + 1}`} name="value" value={tags[row]?.[1]} isOptional />
          <IconButton
            icon="trash"
            label={`Remove tag ${at + 1}`}
            onClick={() => setRows(rows.filter((one) => one !== row))}
          />
        </div>
      ))}
      {rows.length < MAX_TAGS && (
        <Button
          label="Add a tag"
          onClick={() => setRows([...rows, Math.max(tags.length, ...rows) + 1])}
        />
      )}
    </>
  );
}

function editTags(object: Shown): void {
  // A field drops the line breaks of a text that it was given.
  const asStored = (text: unknown) =>
    object.tags.flat().find((one) => one.replace(/[\r\n]/g, '') === text) ?? text;
  const run = (fields: FormData) => {
    const values = fields.getAll('value');
    const pairs = fields.getAll('name').map((name, at) => [name, values[at]].map(asStored));
    return send(object, { action: 'setTags', tags: pairs.filter((pair) => pair.some(Boolean)) });
  };
  dialog.set({
    title: 'Edit the tags',
    body: <TagFields tags={object.tags} />,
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
