import { type MemberView, type Survey, sameMember } from './survey.js';

const TIMERS = ['write', 'read', 'sync', 'flushed', 'committed', 'applied'];

function recentMember(
  before: MemberView | undefined,
  now: MemberView,
  keepsIdle: boolean,
): MemberView {
  const { info } = now;
  const earlier = before?.info?.diagnostics?.values;
  if (info?.diagnostics === undefined || earlier === undefined) return now;
  const values = { ...info.diagnostics.values };
  for (const name of TIMERS) {
    const count = (values[`${name}.count`] ?? 0) - (earlier[`${name}.count`] ?? 0);
    // If the count fell, the server has restarted, and its totals are recent.
    if (count < 0 || (count === 0 && keepsIdle)) continue;
    values[`${name}.ms`] = (values[`${name}.ms`] ?? 0) - (earlier[`${name}.ms`] ?? 0);
    values[`${name}.count`] = count;
    values[`${name}.p99Ms`] = 0;
  }
  return { ...now, info: { ...info, diagnostics: { ...info.diagnostics, values } } };
}

/**
 * The later of two surveys. Timers that saw activity cover only the interval between the two. The
 * others keep their totals, or with `idle: 'empty'` are empty.
 */
export function recent(
  before: Survey,
  now: Survey,
  options: { readonly idle?: 'totals' | 'empty' } = {},
): Survey {
  const keepsIdle = options.idle !== 'empty';
  const members = now.members.map((member) =>
    recentMember(sameMember(before, member), member, keepsIdle),
  );
  return { ...now, members };
}
