/**
 * A line of the log may carry an event: a code and fields that say what the line reports. Code that
 * reacts to a line reads the event, so that the text is free to change. Loggers do not print it.
 */

type Fields = Readonly<Record<string, unknown>>;

export type RaftLogEvent =
  | { readonly code: 'peer-failed'; readonly peerId: string; readonly reason: string }
  | { readonly code: 'peer-replied'; readonly peerId: string }
  | { readonly code: 'leader-followed' }
  | { readonly code: 'start-arguments-overridden' }
  /** `problem` is the line without the advice that holds only for a server of the library. */
  | { readonly code: 'advice-given'; readonly problem: string }
  | { readonly code: 'role-changed'; readonly role: string }
  | { readonly code: 'snapshot-taken'; readonly index: number }
  | { readonly code: 'torn-record-truncated' };

const events = new WeakMap<Fields, { readonly code: string }>();

/** Returns the `fields` argument for a line that reports this event. */
export function withEvent<Event extends { readonly code: string } = RaftLogEvent>(
  event: NoInfer<Event>,
  fields: Fields = {},
): Fields {
  events.set(fields, event);
  return fields;
}

export function eventOf(fields: Fields | undefined): { readonly code: string } | undefined {
  return fields && events.get(fields);
}
