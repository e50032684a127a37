import { useState } from 'preact/hooks';
import type { AccessAnswer, AccessQuestion } from '../../../src/api/users.js';
import { type Resource, request, toApiError } from '../../api.js';
import { Badge, Card, Header, Loaded, Name } from '../../components/basics.js';
import { Field, textOf } from '../../components/dialog.js';
import type { PageProps } from '../../router.js';

function questionOf(fields: FormData): AccessQuestion {
  const [, bucket, key] = /^(?:s3:\/\/|\/)?([^/]+)\/?(.+)?$/.exec(textOf(fields, 'path')) ?? [];
  const pairs = textOf(fields, 'context')
    .split(/[\s,]+(?=\w+:\S+=)/)
    .filter(Boolean)
    .map((pair) => {
      const [name, ...value] = pair.split('=');
      return [name, value.join('=')];
    });
  return {
    accessKeyId: textOf(fields, 'user') || undefined,
    action: textOf(fields, 'action'),
    bucket,
    key,
    context: Object.fromEntries(pairs),
  };
}

const Answer = ({ isAllowed, reason, statements, assumptions }: AccessAnswer) => (
  <Card
    title="Answer"
    aside={<Badge tone={isAllowed ? 'good' : 'error'}>{isAllowed ? 'Allowed' : 'Denied'}</Badge>}
  >
    <div class="body">
      <p class="strong">
        <Name text={reason} />
      </p>
      {[...statements, ...assumptions].map((line) => (
        <p key={line}>
          <Name text={line} />
        </p>
      ))}
    </div>
  </Card>
);

export function ExplainPage({ params }: PageProps) {
  const [answer, setAnswer] = useState<Resource<AccessAnswer>>();
  const submit = (form: HTMLFormElement) => {
    setAnswer({});
    request<AccessAnswer>('POST', 'store/explanations', {
      body: questionOf(new FormData(form)),
    }).then(
      (data) => setAnswer({ data }),
      (error) => setAnswer({ error: toApiError(error) }),
    );
  };
  return (
    <>
      <Header title="Explain" />
      <div class="stack">
        <Card title="May this user do that?">
          <form
            class="body"
            onInput={() => setAnswer(undefined)}
            onSubmit={(event) => {
              event.preventDefault();
              submit(event.currentTarget);
            }}
          >
            <div class="columns">
              <Field
                label="User or access key"
                name="user"
                value={params.get('user') ?? ''}
                hint="Empty: without credentials"
                isOptional
              />
              <Field label="Action" name="action" value="s3:GetObject" />
              <Field label="Bucket and key" name="path" hint="photos/cat.jpg" isOptional />
              <Field
                label="Context"
                name="context"
                hint="Optional: aws:SourceIp=10.0.0.7"
                isOptional
              />
            </div>
            <p>
              <button type="submit" class="primary">
                Explain
              </button>
            </p>
          </form>
        </Card>
        <div aria-live="polite">
          {answer && <Loaded resource={answer}>{(data) => <Answer {...data} />}</Loaded>}
        </div>
      </div>
    </>
  );
}
