/** Deletes and undeletes a selection, a step at a time. The node holds no state of it. */
import type { BatchRequest, BatchResult } from '../../../src/api/objects.js';
import type { VisibleBucket } from '../../../src/api/store.js';
import { ApiError, bearer, reload, request, toApiError } from '../../api.js';
import { Button, IconButton, Name, SCROLLABLE } from '../../components/basics.js';
import { Check, dialog, Field, textOf } from '../../components/dialog.js';
import { count, plural } from '../../format.js';
import { route } from '../../router.js';
import { Shared, useShared } from '../../state.js';

const MAX_SHOWN = 50;

interface Batch {
  readonly action: BatchRequest['action'];
  readonly state: 'running' | 'cancelling' | 'Cancelled' | 'Stopped' | 'Finished';
  readonly done: number;
  readonly failed: number;
  readonly failures: BatchResult['failures'];
}

const batch = new Shared<Batch | undefined>(undefined);
const isActive = (): boolean =>
  batch.value?.state === 'running' || batch.value?.state === 'cancelling';
const update = (change: (old: Batch) => Partial<Batch>): void =>
  batch.set(batch.value && { ...batch.value, ...change(batch.value) });

function add({ done, failures }: Omit<BatchResult, 'next'>): void {
  update((old) => ({
    done: old.done + done,
    failed: old.failed + failures.length,
    failures: [...failures, ...old.failures].slice(0, MAX_SHOWN),
  }));
}

/** A cancellation waits for the step in flight, so that the count is true. */
async function work(
  action: Batch['action'],
  bucket: string,
  paths: readonly string[],
): Promise<Batch['state']> {
  for (const path of paths) {
    for (let cursor: string | null | undefined; cursor !== null; ) {
      if (batch.value?.state !== 'running') return 'Cancelled';
      try {
        const result: BatchResult = await request('POST', 'store/objects', {
          body: { action, bucket, cursor, ...(action !== 'empty' && { path }) },
        });
        add(result);
        cursor = result.next;
      } catch (error) {
        add({ done: 0, failures: [{ key: path || bucket, message: toApiError(error).message }] });
        return 'Stopped';
      }
    }
  }
  return 'Finished';
}

function start(action: Batch['action'], bucket: string, paths: readonly string[]): Promise<string> {
  if (isActive()) throw new ApiError(409, 'Another change is running. Wait for it, or cancel it.');
  batch.set({ action, state: 'running', done: 0, failed: 0, failures: [] });
  void work(action, bucket, paths).then((state) => {
    update(() => ({ state }));
    reload();
  });
  return Promise.resolve('');
}

function subjectOf(paths: readonly string[]): string {
  if (paths.length === 1) return `${paths[0]}`;
  const folders = paths.filter((path) => path.endsWith('/')).length;
  return [
    folders < paths.length && plural(paths.length - folders, 'object'),
    folders > 0 && plural(folders, 'folder'),
  ]
    .filter(Boolean)
    .join(' and ');
}

export function whatComesBack({ versioning, canDeleteVersions }: VisibleBucket): string {
  if (versioning === 'enabled') {
    const how = canDeleteVersions
      ? '“Show deleted” lets you undelete them'
      : 'An administrator can undelete them';
    return `The versions stay behind a delete marker. ${how}, until a lifecycle rule expires them.`;
  }
  const suspended =
    'Versioning is suspended, so only what was written while it was enabled stays. ';
  return `${versioning ? suspended : ''}This cannot be undone, except from a snapshot.`;
}

export function deleteAll(bucket: VisibleBucket, paths: readonly string[]): void {
  const isKept = bucket.versioning === 'enabled';
  const hasFolder = paths.some((path) => path.endsWith('/'));
  dialog.set({
    title: `Delete ${subjectOf(paths)}?`,
    body: (
      <>
        <p>
          {hasFolder && 'A folder goes with all that is in it. '}
          {whatComesBack(bucket)}
        </p>
        {hasFolder && !isKept && <Check label="I understand this" name="isUnderstood" isRequired />}
      </>
    ),
    action: {
      label: 'Delete',
      isDangerous: true,
      run: () => start(isKept ? 'hide' : 'delete', bucket.name, paths),
    },
  });
}

const WHAT_STAYS = 'This cannot be undone. What object lock or a snapshot keeps still takes space.';

export function purgeAll(bucket: string, paths: readonly string[]): void {
  const ofFolders =
    paths.some((path) => path.endsWith('/')) &&
    'A folder goes with all that is in it, also with the objects that are not deleted. ';
  dialog.set({
    title: `Delete all versions of ${subjectOf(paths)}?`,
    body: (
      <>
        <p>
          The current version goes too. {ofFolders}
          {WHAT_STAYS}
        </p>
        <Check label="I understand this" name="isUnderstood" isRequired />
      </>
    ),
    action: {
      label: 'Delete all versions',
      isDangerous: true,
      run: () => start('purge', bucket, paths),
    },
  });
}

export function emptyBucket(bucket: string): void {
  const run = (fields: FormData) => {
    if (textOf(fields, 'name') !== bucket) throw new ApiError(400, `Type ${bucket} to empty it.`);
    return start('empty', bucket, ['']);
  };
  dialog.set({
    title: `Empty the bucket ${bucket}?`,
    body: (
      <>
        <p>Every object goes, with all its versions. {WHAT_STAYS}</p>
        <Field label="Type the name of the bucket" name="name" />
      </>
    ),
    action: { label: 'Empty the bucket', isDangerous: true, run },
  });
}

export function undeleteAll(bucket: string, paths: readonly string[]): void {
  const ofFolders =
    paths.some((path) => path.endsWith('/')) &&
    'In a folder that holds for every deleted object, however long ago it was deleted.';
  dialog.set({
    title: `Undelete ${subjectOf(paths)}?`,
    body: <p>The newest version that is left comes back, with its tags and its ACL. {ofFolders}</p>,
    action: { label: 'Undelete', run: () => start('undelete', bucket, paths) },
  });
}

/** While it runs, and after a failure, it stays when the user moves between pages. */
export function BatchTray() {
  const shown = useShared(batch);
  if (shown === undefined) return null;
  const { action, state, done, failed, failures } = shown;
  return (
    <section class="card tray" aria-label="Progress">
      <header>
        <h2 aria-live="polite">
          {isActive() ? 'Working' : state}: {count(done)}{' '}
          {action === 'undelete' ? 'undeleted' : 'deleted'}
          {failed > 0 && `, ${count(failed)} failed`}
        </h2>
        {isActive() ? (
          <Button label="Cancel" onClick={() => update(() => ({ state: 'cancelling' }))} />
        ) : (
          <IconButton
            icon="close"
            label="Close the progress"
            onClick={() => batch.set(undefined)}
          />
        )}
      </header>
      {failed > 0 && (
        <ul {...SCROLLABLE}>
          {failures.map(({ key, message }) => (
            <li key={key} class="failed">
              <div>
                <Name text={key} />
                <p class="detail">
                  <Name text={message} />
                </p>
              </div>
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

bearer.subscribe(() => batch.set(undefined));
// On another page, the report of a success would only cover the buttons there.
route.subscribe(() => {
  if (batch.value?.state === 'Finished' && batch.value.failed === 0) batch.set(undefined);
});
addEventListener('beforeunload', (event) => isActive() && event.preventDefault());
