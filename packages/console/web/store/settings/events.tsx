import type { EventRule } from '../../../src/api/settings.js';
import { Button, Name, Table } from '../../components/basics.js';
import { Checks, Field, textOf } from '../../components/dialog.js';
import { edit, type SectionProps, SettingCard, type Shown } from './change.js';

type Rules = readonly EventRule[];

const EVENTS = [
  ['s3:ObjectCreated:*', 'An object is created'],
  ['s3:ObjectRemoved:*', 'An object is deleted'],
  ['s3:LifecycleExpiration:*', 'An object expires'],
  ['s3:ObjectTagging:*', 'Tags change'],
] as const;

const labelOf = (event: string): string => EVENTS.find(([name]) => name === event)?.[1] ?? event;

function addRule(shown: Shown<Rules>): void {
  edit(shown, {
    title: `Send events of ${shown.bucket}`,
    body: (
      <>
        <p>
          An administrator adds webhooks with <code>kontiki-objectstore webhook add</code>. The page
          Operations lists them.
        </p>
        <Field label="Webhook" name="webhook" hint="Its name" />
        <Checks label="Events" name="events" options={EVENTS} values={[EVENTS[0][0]]} />
        <Field
          label="Only keys that begin with"
          name="prefix"
          hint="Optional: photos/"
          isOptional
        />
        <Field label="Only keys that end with" name="suffix" hint="Optional: .jpg" isOptional />
      </>
    ),
    changeOf: (fields) => ({
      action: 'addEventRule',
      rule: {
        webhook: textOf(fields, 'webhook'),
        events: fields.getAll('events').map(String),
        prefix: String(fields.get('prefix')),
        suffix: String(fields.get('suffix')),
      },
    }),
  });
}

function deleteRule(shown: Shown<Rules>, index: number): void {
  edit(shown, {
    title: 'Delete this rule?',
    body: <p>The webhook stays, and gets no further events from this rule.</p>,
    label: 'Delete',
    isDangerous: true,
    changeOf: () => ({ action: 'deleteEventRule', index }),
  });
}

export const EventsCard = (props: SectionProps<Rules>) => (
  <SettingCard
    title="Events"
    {...props}
    actions={(shown) => <Button label="New rule" onClick={() => addRule(shown)} />}
  >
    {(shown) =>
      shown.value.length === 0 ? (
        <p class="line">No webhook hears of changes in this bucket.</p>
      ) : (
        <Table head={['Webhook', 'Events', 'Keys', '_Actions']} stacks>
          {shown.value.map(({ webhook, events, prefix, suffix }, index) => (
            <tr key={index}>
              <td class="strong">
                <Name text={webhook} />
              </td>
              <td>
                <Name text={events.map(labelOf).join(', ')} />
              </td>
              <td>
                <Name text={prefix || suffix ? `${prefix}*${suffix}` : 'All keys'} />
              </td>
              <td class="buttons">
                {shown.canChange && (
                  <Button label="Delete" isQuiet onClick={() => deleteRule(shown, index)} />
                )}
              </td>
            </tr>
          ))}
        </Table>
      )
    }
  </SettingCard>
);
