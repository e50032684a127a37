/** What the editors of all settings share. */
import type { ComponentChildren } from 'preact';
import type { Setting, SettingChange } from '../../../src/api/settings.js';
import { request } from '../../api.js';
import { Card } from '../../components/basics.js';
import { confirming, dialog, textOf } from '../../components/dialog.js';

/** A setting of a bucket, as it was when the page read it. */
export interface Shown<Value> extends Setting<Value> {
  readonly bucket: string;
}

interface Editor {
  readonly title: string;
  readonly body: ComponentChildren;
  readonly label?: string;
  readonly isDangerous?: boolean;
  readonly isWide?: boolean;
  changeOf(fields: FormData): SettingChange;
}

/** If the store warns of the change, a second dialog shows that warning. */
export function edit({ bucket, revision }: Shown<unknown>, editor: Editor): void {
  const { title, body, label = 'Save', isDangerous = false, isWide = false } = editor;
  const send = async (change: SettingChange, confirm: boolean) => {
    await request('POST', 'store/settings', { body: { bucket, revision, change, confirm } });
    return `Changed the settings of ${bucket}`;
  };
  const run = (fields: FormData) => {
    const change = editor.changeOf(fields);
    return confirming(`Confirm the change to ${bucket}`, (confirm) => send(change, confirm));
  };
  dialog.set({ title, body, isWide, action: { label, isDangerous, run } });
}

/** Null if the field is empty. */
export function numberOf(fields: FormData, name: string): number | null {
  const text = textOf(fields, name);
  return text === '' ? null : Number(text);
}

export function SettingCard<Value>(props: {
  title: string;
  bucket: string;
  setting: Setting<Value> | null;
  actions(shown: Shown<Value>): ComponentChildren;
  children(shown: Shown<Value>): ComponentChildren;
}) {
  const { title, bucket, setting } = props;
  const shown = setting && { ...setting, bucket };
  return (
    <Card title={title} aside={shown?.canChange && props.actions(shown)}>
      {shown ? props.children(shown) : <p class="line">This access key may not read it.</p>}
    </Card>
  );
}

export interface SectionProps<Value> {
  readonly bucket: string;
  readonly setting: Setting<Value> | null;
}
