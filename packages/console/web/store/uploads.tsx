import { Bar, IconButton, Name } from '../components/basics.js';
import { bytes, count } from '../format.js';
import { useShared } from '../state.js';
import { splitKey } from './object-actions.js';
import { dismiss, isPending, retry, type Upload, uploads } from './upload-queue.js';

const MAX_ROWS = 50;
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
      {isPending(upload) && (
        <IconButton icon="close" label={`Cancel ${name}`} onClick={() => dismiss([upload])} />
      )}
    </li>
  );
}

/** Stays while the user moves between pages. */
export function UploadTray() {
  const all = useShared(uploads);
  if (all.length === 0) return null;
  const done = all.filter(({ state }) => state === 'done').length;
  const rows = all.toSorted((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
  return (
    <section class="card tray" aria-label="Uploads">
      <header>
        <h2 aria-live="polite">
          {count(done)} of {count(all.length)} uploaded
        </h2>
        <IconButton
          icon="close"
          label={all.some(isPending) ? 'Cancel all uploads' : 'Close the uploads'}
          onClick={() => dismiss(all)}
        />
      </header>
      <ul>
        {rows.slice(0, MAX_ROWS).map((upload) => (
          <Row key={upload.id} upload={upload} />
        ))}
      </ul>
    </section>
  );
}
