import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Finding } from '../../src/api/common.js';
import type { Resource } from '../api.js';
import { capitalized, visible } from '../format.js';
import { link } from '../router.js';
import { Icon, type IconName } from './icon.js';

export type Tone = 'good' | 'warning' | 'error' | 'accent' | 'neutral';

interface Parent {
  children?: ComponentChildren;
}

/** Text that a user or a server chose. */
export const Name = ({ text }: { text: string }) => <bdi class="name">{visible(text)}</bdi>;

export const Badge = ({ tone = 'neutral', children }: Parent & { tone?: Tone }) => (
  <span class={`badge ${tone}`}>{children}</span>
);

export function Header(
  props: Parent & { title: string; above?: ComponentChildren; badge?: ComponentChildren },
) {
  const { title, above, badge, children } = props;
  useEffect(() => {
    document.title = `${visible(title)} · Kontiki`;
  }, [title]);
  return (
    <header class="header">
      {above && (
        <nav class="crumbs" aria-label="Path">
          {above}
        </nav>
      )}
      <div class="title">
        <h1>
          <Name text={title} />
        </h1>
        {badge}
      </div>
      <div class="actions">{children}</div>
    </header>
  );
}

export const Card = ({
  title,
  aside,
  children,
}: Parent & { title: string; aside?: ComponentChildren }) => (
  <section class="card" aria-label={title}>
    <header>
      <h2>{title}</h2>
      {aside && <div class="aside">{aside}</div>}
    </header>
    {children}
  </section>
);

export const Stat = ({
  label,
  value,
  tone,
  children,
}: Parent & { label: string; value: string; tone?: Tone | undefined }) => (
  <div class="stat">
    <dt>{label}</dt>
    <dd class={`value ${tone ?? ''}`}>
      <Name text={value} />
    </dd>
    <dd class="note">{children}</dd>
  </div>
);

/** Lets a keyboard reach what scrolls. */
export const SCROLLABLE = { tabIndex: 0 };

const COLUMNS: Readonly<Record<string, string>> = { '#': 'number', '@': 'when' };

/** A heading starts with `#` for numbers, with `@` for dates, and with `_` if it is not shown. */
export const Table = ({
  head,
  stacks,
  children,
}: Parent & { head: readonly string[]; stacks?: boolean }) => (
  <div class="scroll" {...SCROLLABLE}>
    <table class={stacks ? 'stacked' : ''}>
      <thead>
        <tr>
          {head.map((text) => (
            <th key={text} scope="col" class={COLUMNS[text.charAt(0)]}>
              <span class={text.startsWith('_') ? 'unseen' : ''}>{text.replace(/^[#@_]/, '')}</span>
            </th>
          ))}
        </tr>
      </thead>
      <tbody>{children}</tbody>
    </table>
  </div>
);

export const Empty = ({ icon, title, children }: Parent & { icon: IconName; title: string }) => (
  <div class="empty">
    <Icon name={icon} />
    <strong>{title}</strong>
    {children && <p>{children}</p>}
  </div>
);

export const Spinner = () => (
  <div class="empty" role="status">
    <span class="spinner" />
    <p>Loading…</p>
  </div>
);

export const Stale = ({ isStale, children }: Parent & { isStale: boolean }) => (
  <>
    {isStale && (
      <p class="banner" role="status">
        This is out of date. Waiting for a reply…
      </p>
    )}
    <div class={isStale ? 'stack stale' : 'stack'}>{children}</div>
  </>
);

/** The loading and error states of a resource, or else its content. */
export function Loaded<Data>(props: {
  resource: Resource<Data>;
  children: (data: Data) => ComponentChildren;
}) {
  const { data, error, isStale = false } = props.resource;
  if (error !== undefined) {
    const titles: Record<number, string> = {
      0: 'Connection lost',
      403: 'No access',
      404: 'Not found',
    };
    return (
      <div class="card failure" role="alert">
        <Empty icon="alert" title={titles[error.status] ?? 'That did not work'}>
          <Name text={error.message} />
        </Empty>
      </div>
    );
  }
  return data === undefined ? <Spinner /> : <Stale isStale={isStale}>{props.children(data)}</Stale>;
}

export const Findings = ({ findings }: { findings: readonly Finding[] }) =>
  findings.length === 0 ? null : (
    <ul class="findings" aria-label="Findings">
      {findings.map(({ severity, what, next, code }) => (
        <li key={what} class={severity}>
          <Icon name="alert" />
          <div>
            <strong>{capitalized(severity)}: </strong>
            <Prose text={what} />
            <p>
              Next: <Prose text={next} />
            </p>
            {code && (
              <p>
                <a href={link('finding', { code })}>What {code} means</a>
              </p>
            )}
          </div>
        </li>
      ))}
    </ul>
  );

/** Text with commands in backquotes. */
export const Prose = ({ text }: { text: string }) => (
  <bdi>
    {visible(text)
      .split('`')
      .map((part, index) => (index % 2 === 1 ? <code key={part}>{part}</code> : part))}
  </bdi>
);

export const Bar = ({ label, value, max }: { label: string; value: number; max: number }) => (
  <progress aria-label={label} value={value} max={Math.max(1, max)} />
);

export const Search = (props: { label: string; value: string; onInput(value: string): void }) => (
  <label class="search">
    <Icon name="search" />
    <input
      type="search"
      aria-label={props.label}
      placeholder={props.label}
      value={props.value}
      onInput={(event) => props.onInput(event.currentTarget.value)}
    />
  </label>
);

export const Button = (props: { label: string; isQuiet?: boolean; onClick(): void }) => (
  <button type="button" class={props.isQuiet ? 'quiet' : ''} onClick={() => props.onClick()}>
    {props.label}
  </button>
);

export const IconButton = (props: { icon: IconName; label: string; onClick(): void }) => (
  <button
    type="button"
    class="quiet square"
    aria-label={visible(props.label)}
    title={visible(props.label)}
    onClick={props.onClick}
  >
    <Icon name={props.icon} />
  </button>
);

export const NewButton = (props: { label: string; onClick(): void }) => (
  <button type="button" class="primary" onClick={() => props.onClick()}>
    <Icon name="plus" />
    {props.label}
  </button>
);

/** Several lines that a user or a server chose. */
export const Document = ({ text }: { text: string }) => (
  <pre class="mono document" {...SCROLLABLE}>
    {text
      .split(/\r\n?|\n/)
      .map((line) => visible(line.replaceAll('\t', '  ')))
      .join('\n')}
  </pre>
);
