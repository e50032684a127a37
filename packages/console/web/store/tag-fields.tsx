/** The editor of the tags of an object or a bucket. */
import { useState } from 'preact/hooks';
import { Button, IconButton } from '../components/basics.js';
import { Field } from '../components/dialog.js';

export type Tags = readonly (readonly [string, string])[];

export function TagFields({ tags, max }: { tags: Tags; max: number }) {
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
      {rows.length < max && (
        <Button
          label="Add a tag"
          onClick={() => setRows([...rows, Math.max(tags.length, ...rows) + 1])}
        />
      )}
    </>
  );
}

export function tagsOf(fields: FormData, before: Tags): Tags {
  // A field drops the line breaks of a text that it was given.
  const asStored = (text: unknown): string =>
    before.flat().find((one) => one.replace(/[\r\n]/g, '') === text) ?? String(text);
  const values = fields.getAll('value');
  return fields
    .getAll('name')
    .map((name, at) => [asStored(name), asStored(values[at])] as const)
    .filter((pair) => pair.some(Boolean));
}
