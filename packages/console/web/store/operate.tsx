/** The dialogs of the safe actions on a store. */
import type { ComponentChildren } from 'preact';
import type { StoreOperation } from '../../src/api/operations.js';
import type { DatanodeStatus, DiskStatus } from '../../src/api/store.js';
import { request } from '../api.js';
import { Choice, dialog } from '../components/dialog.js';

const HOUR_MS = 3_600_000;
const DURATIONS = [
  [`${HOUR_MS}`, '1 hour'],
  [`${4 * HOUR_MS}`, '4 hours'],
  [`${24 * HOUR_MS}`, '1 day'],
  [`${7 * 24 * HOUR_MS}`, '7 days'],
] as const;

interface Question {
  readonly title: string;
  readonly effect: string;
  readonly label: string;
  readonly fields?: ComponentChildren;
  readonly isDangerous?: boolean;
}

function ask(question: Question, operationOf: (fields: FormData) => StoreOperation): void {
  const { title, effect, label, fields, isDangerous = false } = question;
  const run = async (values: FormData) => {
    const body = { ...operationOf(values), confirm: true };
    return (await request<{ message: string }>('POST', 'store/actions', { body })).message;
  };
  const body = (
    <>
      <p>{effect}</p>
      {fields}
    </>
  );
  dialog.set({ title, body, action: { label, isDangerous, run } });
}

export function freeze(): void {
  const effect =
    'No lifecycle rule is applied and no space is freed until you unfreeze it. Clients can still ' +
    'delete and overwrite keys, but the bytes stay, so the disks fill up.';
  ask({ title: 'Freeze the store?', effect, label: 'Freeze' }, () => ({ action: 'freeze' }));
}

export function unfreeze(): void {
  const effect =
    'Lifecycle rules apply again, and the blocks of deleted keys are freed. After that, no ' +
    'backup can bring those keys back.';
  const question = { title: 'Unfreeze the store?', effect, label: 'Unfreeze', isDangerous: true };
  ask(question, () => ({ action: 'unfreeze' }));
}

export function backUp(): void {
  const effect =
    "The metadata is copied to the store's own disks. Each node keeps three backups, so this " +
    'replaces the oldest. After a mistake, freeze the store first, which keeps them.';
  ask({ title: 'Back up now?', effect, label: 'Back up' }, () => ({ action: 'backup' }));
}

export function scrub(node?: DatanodeStatus): void {
  const title = `Scrub ${node?.address ?? 'all datanodes'}?`;
  const effect =
    'Every block is read and verified in the background, at a limited rate. A corrupt container ' +
    'is repaired from its other replicas or shards.';
  ask({ title, effect, label: 'Scrub' }, () => ({ action: 'scrub', node: node?.id }));
}

export function cancelScrub({ id, address }: DatanodeStatus): void {
  const effect = 'The weekly scrub goes on as usual.';
  const question = { title: `Stop the scrub of ${address}?`, effect, label: 'Stop scrub' };
  ask(question, () => ({ action: 'cancelScrub', node: id }));
}

export function pause({ id, address }: DatanodeStatus): void {
  const question = {
    title: `Maintenance of ${address}`,
    effect:
      'Until the end, it gets no new data if the other nodes suffice, and its data is not ' +
      'rebuilt while it is down. Run “safe-to-stop” before you stop it.',
    label: 'Set maintenance',
    fields: <Choice label="Ends in" name="duration" options={DURATIONS} />,
  };
  ask(question, (fields) => ({
    action: 'pause',
    node: id,
    durationMs: Number(fields.get('duration')),
  }));
}

export function resume({ id, address }: DatanodeStatus): void {
  const effect = 'It gets new data again. If it is down, its data is copied to other nodes.';
  const title = `End the maintenance of ${address}?`;
  ask({ title, effect, label: 'End maintenance' }, () => ({ action: 'resume', node: id }));
}

export function emptyDisk({ id, address }: DatanodeStatus, { path }: DiskStatus): void {
  const effect =
    "Its containers move to the node's other disks, and it gets no new ones. When it is empty, " +
    'make a backup, and restart the node without it.';
  const question = { title: `Empty ${path} of ${address}?`, effect, label: 'Empty disk' };
  ask(question, () => ({ action: 'emptyDisk', node: id, path }));
}

export function keepDisk({ id, address }: DatanodeStatus, { path }: DiskStatus): void {
  const effect = 'The emptying ends, and the disk gets containers again.';
  const question = { title: `Use ${path} of ${address} again?`, effect, label: 'Use again' };
  ask(question, () => ({ action: 'keepDisk', node: id, path }));
}
