/** Finds the references to `spec/` in a text, and says which of them lead nowhere. */

/** It ends at `)` or a full stop. The lookahead leaves out properties of that name in code. */
const REFERENCE = /\bspec:\s(?=[\w.-]+[\s,;)])([^)]*?)(?:\)|\.\s(?=[A-Z/])|$)/g;
/** What continues a comment on its next line. */
const LINE_BREAK = /\n[ \t]*(\*(?!\/)|\/\/|#)?[ \t]*/g;
const RULE = /^[A-Z]-\d+[a-z]?$/;
const SECTION = /^[AB]?\d+(\.\d+)*$/;
/** After these words numbers count within a section, as in "3.5 checks 4 and 5". */
const WITHIN_SECTION = /^(steps?|checks?|rules?|figure)$/;

/** The sections and rules of a page. A numbered row or item of section 14 counts as 14.N. */
export function anchorsOf(text) {
  const anchors = new Set();
  let section;
  for (const line of text.split('\n')) {
    const heading = /^(?:#+ |\*\*)((?:Appendix |Part )[A-Z]|[AB]?\d+(?:\.\d+)*)\.? /.exec(line);
    if (heading !== null) section = heading[1];
    const item = /^(?:\| (\d+) \||(\d+)\. )/.exec(line);
    const rule = /^[-|] (?:\*\*)?([A-Z]-\d+[a-z]?|[AB]\d+)(?:\*\*)? /.exec(line);
    if (heading !== null) anchors.add(section);
    if (item !== null) anchors.add(`${section}.${item[1] ?? item[2]}`);
    if (rule !== null) anchors.add(rule[1]);
  }
  return anchors;
}

/** What a reference cites, as pairs of page and anchor. A page alone has no anchor. */
function targetsOf(reference, pages) {
  const targets = [];
  let page;
  for (const clause of reference.split(/[,;]/)) {
    const words = clause.trim().match(/(?:Appendix|Part) [A-Z]\b|\S+/g) ?? [];
    // The first word must be a page unless it is an anchor, so that a misspelt page is noticed.
    const isFirst = targets.length === 0;
    if (pages.has(words[0]) || (isFirst && /^[a-z]/.test(words[0] ?? ''))) {
      page = words.shift();
      targets.push([page]);
    }
    const end = words.findIndex((word) => WITHIN_SECTION.test(word));
    for (const word of end < 0 ? words : words.slice(0, end)) {
      const parts = /^\d[\d.]*-\d[\d.]*$/.test(word) ? word.split('-') : [word];
      for (const anchor of parts.map((part) => part.replace(/[.:]$/, ''))) {
        if (RULE.test(anchor)) {
          page = anchor.startsWith('O-') ? 'objectstore' : 'consensus';
          targets.push([page, anchor]);
        } else if (SECTION.test(anchor) || anchor.includes(' ')) {
          targets.push([page ?? (/^[AB]\d/.test(anchor) ? 'consensus' : undefined), anchor]);
        }
      }
    }
  }
  return targets;
}

/** Why a target does not resolve; undefined when it does. */
function problemOf([page, anchor], pages) {
  if (page === undefined) return `${anchor} is a section of no page`;
  if (!pages.has(page)) return `there is no spec/${page}.md`;
  if (anchor === undefined || pages.get(page).has(anchor)) return undefined;
  return `spec/${page}.md has no ${anchor}`;
}

/** Each reference in a text with its `problems`. `pages` maps page names to `anchorsOf`. */
export function referencesIn(text, pages) {
  return [...text.replace(LINE_BREAK, ' ').matchAll(REFERENCE)].map(([, reference]) => {
    const targets = targetsOf(reference, pages);
    const problems = targets.flatMap((target) => problemOf(target, pages) ?? []);
    return { reference, problems: targets.length === 0 ? ['it cites nothing'] : problems };
  });
}
