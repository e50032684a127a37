/** The parts that all generated pages of the object store have. */

export const head = (title, source) =>
  `# ${title}\n\n<!-- Generated from ${source} by \`npm run generate\`; do not edit. -->`;

export const code = (text) => `\`${text}\``;

/** The anchor that GitHub and the site give a heading of words, commas and backquotes. */
export const anchorOf = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');

/** Outside backquotes, a site would take `<` for the start of a tag. */
const cell = (text) =>
  text.replace(/`[^`]*`|</g, (found) => (found === '<' ? '&lt;' : found)).replaceAll('|', '\\|');

export function table(titles, rows) {
  const line = (cells) => `|${cells.map((one) => (one ? ` ${cell(one)} |` : ' |')).join('')}`;
  return [line(titles), `|${'---|'.repeat(titles.length)}`, ...rows.map(line)].join('\n');
}

/** Joins paragraphs, which may be in nested lists. */
export const page = (...parts) => `${parts.flat(Number.POSITIVE_INFINITY).join('\n\n')}\n`;
