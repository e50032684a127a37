import { Bar, Button, IconButton, Name, SCROLLABLE } from '../../components/basics.js';
import { bytes, count } from '../../format.js';
import { route } from '../../router.js';
import { useShared } from '../../state.js';
import { splitKey } from './object-actions.js';
import {
  cancelAll,
  decideAll,
  inState,
  isBusy,
  isPending,
  retry,
  skip,
  type Upload,
  uploads,
} from './upload-queue.js';

const ORDER: readonly Upload['state'][] = ['sending', 'failed', 'exists', 'waiting', 'done'];

function statusOf({ state, sentBytes, file, error = '' }: Upload): string {
  const progress =
    sentBytes < file.size ? `${bytes(sentBytes)} of ${bytes(file.size)}` : 'Storing…';
  const done = `Uploaded, ${bytes(file.size)}`;
  return { waiting: 'Waiting', sending: progress, done, exists: 'Exists already', failed: error }[
    state
  ];
}

function Row({ upload }: { upload: Upload }) {
  const { key, state, sentBytes, file } = upload;
  const [, name] = splitKey(key);
  return (
    <li class={state}>
      <div>
        <Name text={name} />
        {isPending(upload) && <Bar label="Sent" value={sentBytes} max={file.size} />}
        <p class="detail">
          <Name text={statusOf(upload)} />
        </p>
      </div>
      {(state === 'exists' || state === 'failed') && (
        <button type="button" onClick={() => retry(upload)}>
          {state === 'exists' ? 'Replace' : 'Retry'}
        </button>
      )}
      {state !== 'done' && (
        <IconButton icon="close" label={`Cancel ${name}`} onClick={() => skip(upload)} />
      )}
    </li>
  );
}

// On another page, the report of a success would only cover the buttons there.
route.subscribe(() => {
  const queue = uploads.value;
  if (!isBusy(queue) && !queue.problem && inState('failed', 'exists').length === 0) cancelAll();
});

/** While it runs, and after a failure, it stays when the user moves between pages. */
export function UploadTray() {
  const queue = useShared(uploads);
  const { sources, total, done, skipped, problem } = queue;
  if (total === 0 && !problem) return null;
  const rows = queue.rows.toSorted((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
  const all = `${count(total)}${sources.every(({ isCounted }) => isCounted) ? '' : ' or more'}`;
  return (
    <section class="card tray" aria-label="Uploads">
      <header>
        <h2 aria-live="polite">
          {count(done)} of {all} uploaded{skipped > 0 && `, ${count(skipped)} skipped`}
        </h2>
        <IconButton
          icon="close"
          label={isBusy(queue) ? 'Cancel all uploads' : 'Close the uploads'}
          onClick={cancelAll}
        />
      </header>
      {problem && (
        <p class="line error">
          <Name text={problem} />
        </p>
      )}
      <div class="line chips">
        {inState('exists').length > 1 && (
          <>
            <Button label="Replace all" onClick={() => decideAll('replace')} />
            <Button label="Skip existing" onClick={() => decideAll('skip')} />
          </>
        )}
        {inState('failed').length > 1 && (
          <Button label="Retry all" onClick={() => inState('failed').forEach(retry)} />
        )}
      </div>
      <ul {...SCROLLABLE}>
        {rows.map((upload) => (
          <Row key={upload.id} upload={upload} />
        ))}
      </ul>
    </section>
  );
}
