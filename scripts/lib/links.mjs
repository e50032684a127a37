/** The links of a Markdown page that lead to other files. */
import { posix } from 'node:path';

const LINK = /!?\[([^\]]*)\]\((?![a-z]+:|#)([^)#\s]+)[^)]*\)/g;

const targetOf = (page, path) => posix.join(posix.dirname(page), path).replace(/\/$/, '');

/** The files and folders that `page` links to. All paths are relative to the same root. */
export function linkedPaths(page, text) {
  return [...new Set([...text.matchAll(LINK)].map(([, , path]) => targetOf(page, path)))];
}

/** The text of `page`, with only the label left of each link whose target is missing. */
export function withoutDeadLinks(page, text, exists) {
  return text.replace(LINK, (link, label, path) => (exists(targetOf(page, path)) ? link : label));
}
