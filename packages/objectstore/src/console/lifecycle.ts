/** Shows lifecycle rules, and changes one at a time. The others stay exactly as they are. Pure. */
import type { EditableRule, LifecycleRule as RuleView, SettingChange } from 'kontiki-console';
import { StoreError } from '../model/errors.js';
import { LIFECYCLE_LIMITS } from '../model/lifecycle.js';
import type { LifecycleRule } from '../model/namespace.js';

export type RuleChange = Extract<SettingChange, { rule: EditableRule } | { id: string }>;

/** A text field would drop some of these, and XML cannot hold others. */
const UNTYPABLE = /[\p{Cc}\p{Cs}\ufffe\uffff]/u;

const invalid = (message: string): StoreError => new StoreError('InvalidArgument', message);

export function viewOf(rule: LifecycleRule): RuleView {
  const { id, isEnabled, filter, expiration, noncurrentExpiration: noncurrent } = rule;
  const { prefix = '', tags = [], sizeGreaterThan = null, sizeLessThan = null } = filter;
  const expireAtMs = expiration?.dateMs ?? null;
  const isSimple = tags.length === 0 && (sizeGreaterThan ?? sizeLessThan ?? expireAtMs) === null;
  return {
    id,
    isEnabled,
    prefix,
    tags,
    sizeGreaterThan,
    sizeLessThan,
    expireAtMs,
    expireAfterDays: expiration?.days ?? null,
    expiresDeleteMarkers: expiration?.expiredDeleteMarker ?? false,
    noncurrentDays: noncurrent?.days ?? null,
    keptVersions: noncurrent?.newerVersions ?? null,
    abortUploadsAfterDays: rule.abortUploadsAfterDays ?? null,
    isEditable: isSimple && noncurrent?.days !== 0 && id !== '' && !UNTYPABLE.test(id + prefix),
  };
}

/** All rules after the change, and the one that it has added or changed. */
export function changeRules(
  rules: readonly LifecycleRule[],
  change: RuleChange,
): { rules: readonly LifecycleRule[]; changed?: LifecycleRule } {
  const id = 'rule' in change ? change.rule.id : change.id;
  const old = rules.find((rule) => rule.id === id);
  if (change.action === 'addRule') {
    if (old !== undefined) throw invalid(`a rule named ${id} exists: choose another name`);
    if (rules.length >= LIFECYCLE_LIMITS.rules) {
      throw invalid(`a bucket has at most ${LIFECYCLE_LIMITS.rules} rules: delete one first`);
    }
    const changed = ruleOf(change.rule, { form: 'filter' });
    return { rules: [...rules, changed], changed };
  }
  if (old === undefined) throw invalid(`there is no rule named ${id}: choose a listed one`);
  if (change.action === 'deleteRule') return { rules: rules.filter((rule) => rule !== old) };
  if (change.action === 'editRule' && !viewOf(old).isEditable) {
    throw invalid(`the rule ${id} has parts that the console cannot edit: use an S3 client`);
  }
  const changed =
    'rule' in change
      ? ruleOf(change.rule, old.filter)
      : { ...old, isEnabled: change.action === 'enableRule' };
  return { rules: rules.map((rule) => (rule === old ? changed : rule)), changed };
}

/** Undefined unless the rule deletes data anywhere in the bucket. */
export function warningOf(rule: LifecycleRule, bucket: string): string | undefined {
  const { isEnabled, prefix, tags, sizeGreaterThan, sizeLessThan, ...view } = viewOf(rule);
  const isNarrowed = prefix !== '' || tags.length > 0 || sizeGreaterThan || sizeLessThan !== null;
  if (!isEnabled || isNarrowed) return undefined;
  const also = 'when they are due, also those that exist now';
  if ((view.expireAfterDays ?? view.expireAtMs) !== null) {
    return `This rule expires all objects in ${bucket} ${also}.`;
  }
  if (view.noncurrentDays === null) return undefined;
  return `This rule permanently deletes the earlier versions of all objects in ${bucket} ${also}.`;
}

/** The filter keeps its form, which tools such as Terraform compare with what they wrote. */
function ruleOf(edited: EditableRule, filter: LifecycleRule['filter']): LifecycleRule {
  checkRule(edited);
  const { id, isEnabled, prefix, expireAfterDays: days, noncurrentDays, keptVersions } = edited;
  const { expiresDeleteMarkers, abortUploadsAfterDays } = edited;
  const newerVersions = keptVersions !== null && { newerVersions: keptVersions };
  return {
    id,
    isEnabled,
    filter: prefix === (filter.prefix ?? '') ? filter : { ...filter, prefix },
    ...(days !== null && { expiration: { days } }),
    ...(expiresDeleteMarkers && { expiration: { expiredDeleteMarker: true } }),
    ...(noncurrentDays !== null && {
      noncurrentExpiration: { days: noncurrentDays, ...newerVersions },
    }),
    ...(abortUploadsAfterDays !== null && { abortUploadsAfterDays }),
  };
}

/** Refuses what S3 refuses. */
function checkRule(rule: EditableRule): void {
  const { id, prefix, expireAfterDays, noncurrentDays, keptVersions, abortUploadsAfterDays } = rule;
  const { idCharacters, days: mostDays, newerVersions } = LIFECYCLE_LIMITS;
  if (id.length > idCharacters) {
    throw invalid(`the name of a rule has at most ${idCharacters} characters: shorten it`);
  }
  if (UNTYPABLE.test(`${id} ${prefix}`)) {
    throw invalid('the name or the prefix has a control character: remove it');
  }
  const periods = [expireAfterDays, noncurrentDays, abortUploadsAfterDays];
  if (periods.some((days) => days !== null && (days < 1 || days > mostDays))) {
    throw invalid(`a number of days must be from 1 to ${mostDays}: correct it`);
  }
  if (keptVersions !== null && (keptVersions < 1 || keptVersions > newerVersions)) {
    throw invalid(`a rule can keep 1 to ${newerVersions} earlier versions: correct the number`);
  }
  if (keptVersions !== null && noncurrentDays === null) {
    throw invalid('a rule that keeps some earlier versions deletes the others: give their days');
  }
  if (expireAfterDays !== null && rule.expiresDeleteMarkers) {
    throw invalid('a rule that expires objects also removes delete markers: choose one of the two');
  }
  if (!rule.expiresDeleteMarkers && periods.every((days) => days === null)) {
    throw invalid('the rule would do nothing: give it at least one action');
  }
}
