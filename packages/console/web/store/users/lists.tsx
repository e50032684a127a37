/** What the pages of users, groups, policies and keys share. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { Page } from '../../../src/api/store.js';
import type { UserChange } from '../../../src/api/users.js';
import { request, useResource } from '../../api.js';
import { Card, Empty, Loaded, Name, Search, Table } from '../../components/basics.js';
import { dialog } from '../../components/dialog.js';
import { Pager, usePaging } from '../../components/pager.js';
import type { Query } from '../../router.js';

export async function send(body: UserChange, done: string): Promise<string> {
  await request('POST', 'store/users', { body });
  return `${done} ${body.name}`;
}

/** `verb` ends with an e, as in "Remove". */
export function ask(verb: string, change: UserChange, effect: string): void {
  dialog.set({
    title: `${verb} ${change.name}?`,
    body: <p>{effect}</p>,
    action: { label: verb, isDangerous: verb !== 'Enable', run: () => send(change, `${verb}d`) },
  });
}

export function List<Item>(props: {
  title: string;
  path: string;
  query?: Query;
  head: readonly string[];
  hasSearch?: boolean;
  children(item: Item): ComponentChildren;
}) {
  const { title, path, query, head, hasSearch = true } = props;
  const [search, setSearch] = useState('');
  const paging = usePaging<string>(search);
  const resource = useResource<Page<Item>>(path, { ...query, search, cursor: paging.cursor });
  return (
    <Card
      title={title}
      aside={hasSearch && <Search label="Search by name" value={search} onInput={setSearch} />}
    >
      <Loaded resource={resource}>
        {({ items, next }) => (
          <div>
            {items.length > 0 ? (
              <Table head={head} stacks>
                {items.map(props.children)}
              </Table>
            ) : (
              <Empty icon="search" title={search ? 'No name is like that' : 'There are none yet'} />
            )}
            <Pager paging={paging} next={next} />
          </div>
        )}
      </Loaded>
    </Card>
  );
}

/** Chooses among names. The chosen ones stay in the form, whatever the search shows. */
export function Picker(props: {
  label: string;
  name: 'policies' | 'groups' | 'buckets';
  value: readonly string[];
  /** Says something about the choice, and may offer another. */
  advice?(chosen: readonly string[], choose: (names: readonly string[]) => void): ComponentChildren;
}) {
  const [search, setSearch] = useState('');
  const [chosen, setChosen] = useState(props.value);
  const query = props.name === 'buckets' ? { prefix: search } : { search };
  const { data, error } = useResource<Page<{ name: string }>>(`store/${props.name}`, query);
  // Whoever may not list them can still type a name.
  const found = data?.items.map(({ name }) => name) ?? (error && search ? [search] : []);
  const names = [...new Set([...chosen, ...found])].sort();
  const toggle = (name: string) =>
    setChosen(chosen.includes(name) ? chosen.filter((one) => one !== name) : [...chosen, name]);
  return (
    <>
      <fieldset class="picker">
        <legend>{props.label}</legend>
        {(search || error || data?.next) && (
          <Search label={`Find ${props.name}`} value={search} onInput={setSearch} />
        )}
        {data && names.length === 0 && <p class="detail">There are none.</p>}
        {names.map((name) => (
          <label key={name} class="check">
            <input
              type="checkbox"
              name={props.name}
              value={name}
              checked={chosen.includes(name)}
              onChange={() => toggle(name)}
            />
            <Name text={name} />
          </label>
        ))}
      </fieldset>
      {props.advice?.(chosen, setChosen)}
    </>
  );
}
