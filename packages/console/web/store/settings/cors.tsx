import type { CorsRule } from '../../../src/api/settings.js';
import { Button, Name, Table } from '../../components/basics.js';
import { Checks, Field, NumberField, textOf } from '../../components/dialog.js';
import { NONE } from '../../format.js';
import { edit, numberOf, type SectionProps, SettingCard, type Shown } from './change.js';

type Rules = readonly CorsRule[];

const METHODS = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE'].map((name) => [name, name] as const);
const FIRST: CorsRule = {
  allowedOrigins: [],
  allowedMethods: ['GET', 'HEAD'],
  allowedHeaders: ['*'],
  exposeHeaders: ['ETag'],
};

function ruleOf(fields: FormData, { id }: CorsRule): CorsRule {
  const listOf = (name: string): string[] => textOf(fields, name).match(/[^\s,]+/g) ?? [];
  const maxAgeSeconds = numberOf(fields, 'maxAge');
  return {
    ...(id !== undefined && { id }),
    // A browser sends its origin without the slash that its address bar shows.
    allowedOrigins: listOf('origins').map((origin) => origin.replace(/\/$/, '')),
    allowedMethods: fields.getAll('methods').map(String),
    allowedHeaders: listOf('headers'),
    exposeHeaders: listOf('exposed'),
    ...(maxAgeSeconds !== null && { maxAgeSeconds }),
  };
}

/** An index after the last rule adds one. */
function editRule(shown: Shown<Rules>, index: number): void {
  const rule = shown.value[index] ?? FIRST;
  edit(shown, {
    title: `A CORS rule of ${shown.bucket}`,
    body: (
      <>
        <p>Pages of these sites may call the bucket from a browser. They still need its rights.</p>
        <Field
          label="Origins"
          name="origins"
          hint="https://app.example.com, or *"
          value={rule.allowedOrigins.join(', ')}
        />
        <Checks label="Methods" name="methods" options={METHODS} values={rule.allowedMethods} />
        <Field
          label="Headers that a page may send"
          name="headers"
          value={rule.allowedHeaders.join(', ')}
          isOptional
        />
        <Field
          label="Headers that a page may read"
          name="exposed"
          value={rule.exposeHeaders.join(', ')}
          isOptional
        />
        <NumberField
          label="Seconds that a browser remembers this (optional)"
          name="maxAge"
          min={0}
          value={rule.maxAgeSeconds}
        />
      </>
    ),
    changeOf: (fields) => ({
      action: 'setCors',
      rules: shown.value.toSpliced(index, 1, ruleOf(fields, rule)),
    }),
  });
}

function deleteRule(shown: Shown<Rules>, index: number): void {
  edit(shown, {
    title: 'Delete this CORS rule?',
    body: <p>Browsers then refuse the calls that only this rule allows.</p>,
    label: 'Delete',
    isDangerous: true,
    changeOf: () => ({ action: 'setCors', rules: shown.value.toSpliced(index, 1) }),
  });
}

export const CorsCard = (props: SectionProps<Rules>) => (
  <SettingCard
    title="CORS"
    {...props}
    actions={(shown) => (
      <Button label="New rule" onClick={() => editRule(shown, shown.value.length)} />
    )}
  >
    {(shown) =>
      shown.value.length === 0 ? (
        <p class="line">No rule lets the pages of other sites call this bucket.</p>
      ) : (
        <Table head={['Origins', 'Methods', 'Headers', '_Actions']} stacks>
          {shown.value.map(({ allowedOrigins, allowedMethods, allowedHeaders }, index) => (
            <tr key={index}>
              <td class="strong">
                <Name text={allowedOrigins.join(', ')} />
              </td>
              <td>{allowedMethods.join(', ')}</td>
              <td>
                <Name text={allowedHeaders.join(', ') || NONE} />
              </td>
              <td class="buttons">
                {shown.canChange && (
                  <>
                    <Button label="Edit" isQuiet onClick={() => editRule(shown, index)} />
                    <Button label="Delete" isQuiet onClick={() => deleteRule(shown, index)} />
                  </>
                )}
              </td>
            </tr>
          ))}
        </Table>
      )
    }
  </SettingCard>
);
