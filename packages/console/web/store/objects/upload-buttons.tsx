/** The ways to add to a folder. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError, request } from '../../api.js';
import { Button, Empty } from '../../components/basics.js';
import { dialog, Field, textOf } from '../../components/dialog.js';
import { Icon } from '../../components/icon.js';
import { droppedItems } from './chosen-files.js';
import { enqueue } from './upload-queue.js';

interface Place {
  readonly bucket: string;
  readonly folder: string;
}

/** Makes the whole window a drop zone. */
function DropZone({ bucket, folder }: Place) {
  const [isOver, setOver] = useState(false);
  useEffect(() => {
    const listening = new AbortController();
    const options = { signal: listening.signal };
    const onDrop = ({ dataTransfer }: DragEvent) => {
      setOver(false);
      if (dataTransfer !== null) enqueue(bucket, folder, droppedItems(dataTransfer));
    };
    addEventListener(
      'dragover',
      (event) => setOver(event.dataTransfer?.types.includes('Files') ?? false),
      options,
    );
    addEventListener(
      'dragleave',
      (event) => event.relatedTarget === null && setOver(false),
      options,
    );
    addEventListener('drop', onDrop, options);
    return () => listening.abort();
  }, [bucket, folder]);
  return isOver ? (
    <div class="drop">
      <Empty icon="upload" title="Drop to upload" />
    </div>
  ) : null;
}

/** As in other clients, a folder is an empty object whose key ends with a slash. */
function makeFolder({ bucket, folder }: Place): void {
  const run = async (fields: FormData) => {
    const names = textOf(fields, 'name').split('/').filter(Boolean);
    if (names.length === 0 || names.some((name) => /^\.\.?$/.test(name)))
      throw new ApiError(400, 'A folder needs a name other than . and ..');
    const key = `${folder}${names.join('/')}/`;
    await request('PUT', 'store/object', { query: { bucket, key } });
    return `Created ${key}`;
  };
  dialog.set({
    title: 'New folder',
    body: <Field label="Name" name="name" />,
    action: { label: 'Create', run },
  });
}

export function UploadButtons(place: Place) {
  const input = useRef<HTMLInputElement>(null);
  const choose = (webkitdirectory: boolean) =>
    input.current && Object.assign(input.current, { webkitdirectory }).click();
  const onChange = ({ currentTarget }: { currentTarget: HTMLInputElement }) => {
    enqueue(place.bucket, place.folder, [...(currentTarget.files ?? [])]);
    currentTarget.value = '';
  };
  return (
    <>
      <input ref={input} type="file" multiple hidden onChange={onChange} />
      <Button label="New folder" onClick={() => makeFolder(place)} />
      <Button label="Upload a folder" onClick={() => choose(true)} />
      <button type="button" class="primary" onClick={() => choose(false)}>
        <Icon name="upload" />
        Upload
      </button>
      <DropZone {...place} />
    </>
  );
}
