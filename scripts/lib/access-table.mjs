/** Generates the table of actions and condition keys in the object store's page on access. */

const code = (names) => names.map((name) => `\`${name}\``).join(', ');
const keyNames = (keys) => keys.map((key) => key.slice('s3:'.length).replace(/\/$/, '/TAG'));

/** Names each group whose keys are all there, and lists the rest. */
function keysText(keys, groups) {
  let rest = [...keys];
  const names = [];
  for (const [name, group] of Object.entries(groups)) {
    if (!group.every((key) => rest.includes(key))) continue;
    names.push(`*${name}*`);
    rest = rest.filter((key) => !group.includes(key));
  }
  return [...names, code(keyNames(rest))].filter(Boolean).join(', ');
}

/** The arguments are the modules `operations.ts`, `actions.ts` and `condition-keys.ts`. */
export function accessTable(
  { OPERATION_NAMES, KEY_GROUPS, needsOf },
  { ACTIONS },
  { COMMON_KEYS },
) {
  const needs = OPERATION_NAMES.flatMap((name) => needsOf(name).map((need) => ({ name, ...need })));
  const rows = Object.entries(ACTIONS).map(([action, { of }]) => {
    const own = needs.filter((need) => need.action === action);
    const askers = [...new Set(own.map(({ when }) => when))].map((when) => {
      const names = own.filter((need) => need.when === when).map(({ name }) => name);
      if (names[0] === 'GetUnsetSetting') return `\`GET ?${when}\``;
      return [names.join(', '), when && `(${when})`].filter(Boolean).join(' ');
    });
    const keys = keysText(new Set(own.flatMap((need) => need.keys)), KEY_GROUPS);
    return `| \`${action}\` | ${of} | ${askers.join('; ')} | ${keys} |`;
  });
  const groups = Object.entries(KEY_GROUPS).map(([name, keys], at, all) => {
    const smaller = Object.fromEntries(all.slice(at + 1));
    return `| *${name}* | ${keysText(keys, smaller)} |`;
  });
  return [
    `Every action has the keys ${code(COMMON_KEYS)}.`,
    '',
    '| action, after `s3:` | resource | operations | further keys, after `s3:` |',
    '|---|---|---|---|',
    ...rows,
    '',
    '| group | keys |',
    '|---|---|',
    ...groups,
    '',
  ].join('\n');
}
