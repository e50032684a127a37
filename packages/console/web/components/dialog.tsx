import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError, reload, toApiError } from '../api.js';
import { Shared, useShared } from '../state.js';
import { Name } from './basics.js';

export interface DialogSpec {
  readonly title: string;
  readonly body: ComponentChildren;
  readonly isWide?: boolean;
  /** Without it, the dialog only informs. */
  readonly action?: {
    readonly label: string;
    readonly isDangerous?: boolean;
    /** Resolves to a message of success, which may be empty, or to the next dialog. */
    run(fields: FormData): Promise<string | DialogSpec>;
  };
}

export const dialog = new Shared<DialogSpec | undefined>(undefined);
export const toast = new Shared<{ text: string; isError?: boolean } | undefined>(undefined);

const TOAST_MS = 6000;

export function Overlays() {
  const spec = useShared(dialog);
  const message = useShared(toast);
  useEffect(() => {
    const timer = message && setTimeout(() => toast.set(undefined), TOAST_MS);
    return () => clearTimeout(timer);
  }, [message]);
  return (
    <>
      {spec && <Dialog key={spec.title} spec={spec} />}
      <div role="status">
        {message && (
          <p class={message.isError ? 'toast error' : 'toast'}>
            <Name text={message.text} />
          </p>
        )}
      </div>
    </>
  );
}

function Dialog({ spec }: { spec: DialogSpec }) {
  const { title, body, action } = spec;
  const element = useRef<HTMLDialogElement>(null);
  const [state, setState] = useState<{ isBusy?: boolean; error?: string }>({});
  useLayoutEffect(() => element.current?.showModal(), []);
  const close = () => element.current?.close();
  const submit = async (form: HTMLFormElement) => {
    if (action === undefined || state.isBusy) return;
    setState({ isBusy: true });
    try {
      const result = await action.run(new FormData(form));
      close();
      if (typeof result === 'string') toast.set(result ? { text: result } : undefined);
      else dialog.set(result);
    } catch (error) {
      const { message } = toApiError(error);
      setState({ error: message });
      if (!element.current?.open) toast.set({ text: message, isError: true });
    }
    reload();
  };
  return (
    <dialog
      ref={element}
      class={spec.isWide ? 'large' : ''}
      aria-labelledby="dialog-title"
      onClose={() => dialog.value === spec && dialog.set(undefined)}
    >
      <form
        onSubmit={(event) => {
          event.preventDefault();
          void submit(event.currentTarget);
        }}
      >
        <h2 id="dialog-title">
          <Name text={title} />
        </h2>
        {body}
        {state.error && (
          <p class="problem" role="alert">
            <Name text={state.error} />
          </p>
        )}
        <footer>
          <button type="button" onClick={close}>
            {action && !state.isBusy ? 'Cancel' : 'Close'}
          </button>
          {action && (
            <button
              type="submit"
              class={action.isDangerous ? 'danger' : 'primary'}
              aria-disabled={state.isBusy === true}
            >
              {state.isBusy ? 'Working…' : action.label}
            </button>
          )}
        </footer>
      </form>
    </dialog>
  );
}

/** If the store warns of the change, this resolves to a dialog that shows the warning. */
export async function confirming(
  title: string,
  send: (confirm: boolean) => Promise<string>,
): Promise<string | DialogSpec> {
  try {
    return await send(false);
  } catch (error) {
    if (!(error instanceof ApiError && error.needsConfirmation)) throw error;
    return {
      title,
      body: (
        <>
          <p class="problem">
            <Name text={error.message} />
          </p>
          <Check label="I understand this" name="isUnderstood" isRequired />
        </>
      ),
      action: { label: 'Confirm', isDangerous: true, run: () => send(true) },
    };
  }
}

export const showFailure = (error: unknown): void =>
  toast.set({ text: toApiError(error).message, isError: true });

export const textOf = (fields: FormData, name: string): string =>
  String(fields.get(name) ?? '').trim();

export const Field = (props: {
  label: string;
  name: string;
  hint?: string;
  value?: string | undefined;
  isOptional?: boolean;
  type?: 'password' | 'datetime-local';
}) => (
  <label class="field">
    <span>{props.label}</span>
    <input
      type={props.type as 'text'}
      name={props.name}
      defaultValue={props.value ?? ''}
      placeholder={props.hint ?? ''}
      required={!props.isOptional}
      autocomplete={props.type === 'password' ? 'new-password' : 'off'}
      autocapitalize="off"
      spellcheck={false}
    />
  </label>
);

/** For a whole number, or none. A browser's own number field turns `1,5` into 15 as it is typed. */
export const NumberField = (props: {
  label: string;
  name: string;
  min: 0 | 1;
  value: number | null | undefined;
}) => (
  <label class="field">
    <span>{props.label}</span>
    <input
      inputMode="numeric"
      pattern={props.min === 0 ? '\\s*[0-9]{1,16}\\s*' : '\\s*0*[1-9][0-9]{0,14}\\s*'}
      title={`A whole number from ${props.min}, in digits alone`}
      autocomplete="off"
      name={props.name}
      defaultValue={`${props.value ?? ''}`}
    />
  </label>
);

export const Choice = (props: {
  label: string;
  name: string;
  options: readonly (readonly [value: string, text: string])[];
  value?: string | undefined;
}) => (
  <label class="field">
    <span>{props.label}</span>
    <select name={props.name}>
      {props.options.map(([value, text]) => (
        <option key={value} value={value} selected={value === props.value}>
          {text}
        </option>
      ))}
    </select>
  </label>
);

export const Check = (props: {
  label: string;
  name: string;
  isChecked?: boolean | undefined;
  isRequired?: boolean;
}) => (
  <label class="check">
    <input
      type="checkbox"
      name={props.name}
      defaultChecked={props.isChecked ?? false}
      required={props.isRequired ?? false}
    />
    {props.label}
  </label>
);

/** The form gets the value of each box that is ticked. */
export const Checks = (props: {
  label: string;
  name: string;
  options: readonly (readonly [value: string, text: string])[];
  values: readonly string[];
}) => (
  <fieldset class="picker">
    <legend>{props.label}</legend>
    {props.options.map(([value, text]) => (
      <label key={value} class="check">
        <input
          type="checkbox"
          name={props.name}
          value={value}
          defaultChecked={props.values.includes(value)}
        />
        {text}
      </label>
    ))}
  </fieldset>
);

export function Copyable({ label, value }: { label: string; value: string }) {
  const input = useRef<HTMLInputElement>(null);
  const [text, setText] = useState('Copy');
  const copy = async () => {
    input.current?.select();
    try {
      await navigator.clipboard.writeText(value);
      setText('Copied');
    } catch {
      // Browsers offer the clipboard only over HTTPS and on loopback.
      setText('Press Ctrl+C');
    }
  };
  return (
    <div class="copyable">
      <label class="field">
        <span>{label}</span>
        <input ref={input} readOnly value={value} />
      </label>
      <button type="button" onClick={() => void copy()}>
        {text}
      </button>
    </div>
  );
}
