import { useEffect, useState } from 'preact/hooks';
import type { PolicyRemark, PolicySummary } from '../../../src/api/users.js';
import { request, toApiError } from '../../api.js';
import { Badge, Button, Document, Header, Name, NewButton } from '../../components/basics.js';
import { dialog, Field, showFailure, textOf } from '../../components/dialog.js';
import { capitalized, date } from '../../format.js';
import type { PageProps } from '../../router.js';
import { ask, List, send } from './lists.js';

const CHECK_DELAY_MS = 400;
const EXAMPLE = {
  Version: '2012-10-17',
  Statement: [
    {
      Effect: 'Allow',
      Action: ['s3:GetObject', 's3:ListBucket'],
      Resource: ['arn:aws:s3:::example/*'],
    },
  ],
};

/** Shows the validator's corrections while the user types. */
export function PolicyEditor(props: { label: string; value: string; isOptional?: boolean }) {
  const [text, setText] = useState(props.value);
  const [remarks, setRemarks] = useState<readonly PolicyRemark[]>();
  useEffect(() => {
    const outdated = new AbortController();
    const { signal } = outdated;
    const check = () =>
      request<{ remarks: PolicyRemark[] }>('POST', 'store/policy-checks', {
        body: { text },
        signal,
      }).then(
        (reply) => setRemarks(reply.remarks),
        (error) =>
          signal.aborted || setRemarks([{ severity: 'error', text: toApiError(error).message }]),
      );
    const timer = setTimeout(() => (text.trim() ? check() : setRemarks(undefined)), CHECK_DELAY_MS);
    return () => {
      clearTimeout(timer);
      outdated.abort();
    };
  }, [text]);
  return (
    <>
      <label class="field">
        <span>{props.label}</span>
        <textarea
          name="policy"
          rows={props.isOptional ? 5 : 16}
          required={!props.isOptional}
          spellcheck={false}
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </label>
      <div class="remarks" role="status">
        {remarks?.length === 0 && <p class="good">The policy is valid.</p>}
        {remarks?.map((one) => (
          <p key={one.text} class={one.severity}>
            <Name text={`${capitalized(one.severity)}: ${one.text}`} />
          </p>
        ))}
      </div>
    </>
  );
}

function edit(text: string, known?: string): void {
  const run = (fields: FormData) =>
    send(
      {
        action: 'setPolicy',
        name: known ?? textOf(fields, 'name'),
        isNew: !known,
        text: textOf(fields, 'policy'),
      },
      'Saved',
    );
  dialog.set({
    title: known ? `Edit ${known}` : 'New policy',
    isWide: true,
    body: (
      <>
        {known ? (
          <p>A change holds at once, for all who have this policy.</p>
        ) : (
          <Field label="Name" name="name" />
        )}
        <PolicyEditor label="Policy, in which BUCKET/* covers the bucket too" value={text} />
      </>
    ),
    action: { label: 'Save', run },
  });
}

async function open(name: string, canEdit: boolean): Promise<void> {
  const stored = await request<{ text: string }>('GET', 'store/policy', { query: { name } });
  // Indentation could take a long policy beyond the limit of its size.
  const indented = JSON.stringify(JSON.parse(stored.text), null, 2);
  const text = stored.text.includes('\n') || indented.length > 16_000 ? stored.text : indented;
  if (canEdit) edit(text, name);
  else dialog.set({ title: name, isWide: true, body: <Document text={text} /> });
}

export const PoliciesPage = ({ may }: PageProps) => (
  <>
    <Header title="Policies">
      {may('putPolicy') && (
        <NewButton label="New policy" onClick={() => edit(JSON.stringify(EXAMPLE, null, 2))} />
      )}
    </Header>
    <List<PolicySummary>
      title="For users, groups and single sign-on"
      path="store/policies"
      head={['Policy', '@Changed', '_Actions']}
    >
      {({ name, updatedMs }) => {
        const canEdit = updatedMs !== null && may('putPolicy');
        return (
          <tr key={name}>
            <td class="strong wide">
              <span class="chips">
                <Name text={name} />
                {updatedMs === null && <Badge>Built in</Badge>}
              </span>
            </td>
            <td class="when">{date(updatedMs)}</td>
            <td class="buttons">
              {may('getPolicy') && (
                <Button
                  label={canEdit ? 'Edit' : 'Show'}
                  isQuiet
                  onClick={() => void open(name, canEdit).catch(showFailure)}
                />
              )}
              {updatedMs !== null && may('removePolicy') && (
                <Button
                  label="Remove"
                  isQuiet
                  onClick={() =>
                    ask(
                      'Remove',
                      { action: 'removePolicy', name },
                      'Only a policy that nobody has can be removed.',
                    )
                  }
                />
              )}
            </td>
          </tr>
        );
      }}
    </List>
  </>
);
