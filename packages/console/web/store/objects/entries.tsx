/** One page of a folder, of which several entries can be selected. */
import { useState } from 'preact/hooks';
import type { ObjectListing, ObjectSummary } from '../../../src/api/store.js';
import { Badge, Button, IconButton, Name, Table } from '../../components/basics.js';
import { Icon } from '../../components/icon.js';
import { bytes, date, NONE, visible } from '../../format.js';
import { link } from '../../router.js';
import { deleteAll, purgeAll, undeleteAll } from './batches.js';
import { download, RowActions } from './object-actions.js';

export type View = 'current' | 'deleted' | 'versions';

interface Props {
  readonly listing: ObjectListing;
  readonly folder: string;
  readonly view: View;
}

function actionsOn(paths: readonly string[], { listing: { bucket }, folder: prefix, view }: Props) {
  const names = paths.map((path) => path.slice(prefix.length));
  const all = [
    [
      'undo',
      'Undelete',
      view === 'deleted' && bucket.canDeleteVersions,
      () => undeleteAll(bucket.name, paths),
    ],
    [
      'download',
      'Download',
      view === 'current',
      () => download({ bucket: bucket.name, prefix, names }),
    ],
    ['trash', 'Delete', view === 'current' && bucket.canDelete, () => deleteAll(bucket, paths)],
    [
      'trash',
      'Delete all versions of',
      view !== 'current' && bucket.canDeleteVersions,
      () => purgeAll(bucket.name, paths),
    ],
  ] as const;
  return all.filter(([, , isOffered]) => isOffered);
}

function FolderCells({ prefix, ...props }: Props & { prefix: string }) {
  const name = prefix.slice(props.folder.length);
  const view = props.view === 'current' ? undefined : props.view;
  return (
    <>
      <td class="wide">
        <a class="entry" href={link('browse', { bucket: props.listing.bucket.name, prefix, view })}>
          <Icon name="folder" />
          <Name text={name} />
        </a>
      </td>
      <td class="when" />
      <td />
      <td class="buttons">
        {actionsOn([prefix], props).map(([icon, verb, , act]) => (
          <IconButton key={verb} icon={icon} label={`${verb} ${name}`} onClick={act} />
        ))}
      </td>
    </>
  );
}

const ObjectCells = ({
  listing: { bucket },
  folder,
  view,
  object,
}: Props & { object: ObjectSummary }) => (
  <>
    <td class="wide">
      <span class="chips">
        <a class="entry" href={link('object', { bucket: bucket.name, key: object.key })}>
          <Icon name="file" />
          <Name text={object.key.slice(folder.length) || '(folder marker)'} />
        </a>
        {object.isDeleteMarker && (
          <Badge tone="warning">{view === 'versions' ? 'Delete marker' : 'Deleted'}</Badge>
        )}
        {!object.isLatest && <Badge>Earlier version</Badge>}
      </span>
    </td>
    <td class="when">{date(object.modifiedMs)}</td>
    <td class="number">{object.isDeleteMarker ? NONE : bytes(object.size)}</td>
    <RowActions bucket={bucket} object={object} isVersion={view === 'versions'} />
  </>
);

export function Entries(props: Props) {
  const {
    listing: { folders, items },
    folder,
    view,
  } = props;
  const [ticked, setTicked] = useState<readonly string[]>([]);
  const canSelect = view !== 'versions' || props.listing.bucket.canDeleteVersions;
  // The marker of this folder would stand for all that is in it.
  const all = [...new Set([...folders, ...items.map(({ key }) => key)])].filter(
    (path) => path !== folder,
  );
  const selected = all.filter((path) => ticked.includes(path));
  const isAll = selected.length === all.length;
  const toggle = (path: string) =>
    setTicked(all.filter((one) => selected.includes(one) !== (one === path)));
  // The box in the first row of a key stands for all its versions.
  const box = (path: string, isFirst = true) =>
    canSelect && (
      <td class="tick">
        {path !== folder && isFirst && (
          <input
            type="checkbox"
            aria-label={`Select ${visible(path.slice(folder.length))}`}
            checked={selected.includes(path)}
            onChange={() => toggle(path)}
          />
        )}
      </td>
    );
  return (
    <>
      {canSelect && (
        <div class="chips selection">
          <label class="check">
            <input type="checkbox" checked={isAll} onChange={() => setTicked(isAll ? [] : all)} />
            Select this page
          </label>
          {selected.length > 0 &&
            actionsOn(selected, props).map(([, verb, , act]) => (
              <Button key={verb} label={`${verb} ${selected.length} selected`} onClick={act} />
            ))}
        </div>
      )}
      <Table head={[...(canSelect ? ['_Selected'] : []), 'Name', '@Modified', '#Size', '_Actions']}>
        {folders.map((prefix) => (
          <tr key={prefix}>
            {box(prefix)}
            <FolderCells {...props} prefix={prefix} />
          </tr>
        ))}
        {items.map((object) => (
          <tr key={`${object.versionId} ${object.key}`}>
            {box(object.key, items.find(({ key }) => key === object.key) === object)}
            <ObjectCells {...props} object={object} />
          </tr>
        ))}
      </Table>
    </>
  );
}
