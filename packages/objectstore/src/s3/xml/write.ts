export const XML_DECLARATION = '<?xml version="1.0" encoding="UTF-8"?>\n';
const NAMESPACE = 'http://s3.amazonaws.com/doc/2006-03-01/';

const SPECIAL = /[&<>"\p{Cc}\u2028\ufffe\uffff]/gu;
const NOT_PLAIN = /[^ !#-%'-;=?-~]/;
const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
};

export function escapeXml(value: string): string {
  if (!NOT_PLAIN.test(value)) return value;
  return value.replace(SPECIAL, (one) => ENTITIES[one] ?? `&#x${one.charCodeAt(0).toString(16)};`);
}

/** An element with text, or nothing if there is no value. */
export function leaf(name: string, value: string | number | boolean | undefined): string {
  if (value === undefined) return '';
  return `<${name}>${typeof value === 'string' ? escapeXml(value) : value}</${name}>`;
}

type Content = string | readonly string[];

/** An element around other elements. */
export function element(name: string, ...children: readonly Content[]): string {
  return `<${name}>${children.flat().join('')}</${name}>`;
}

/** The root element of a response. */
export function root(name: string, ...children: readonly Content[]): string {
  return `<${name} xmlns="${NAMESPACE}">${children.flat().join('')}</${name}>`;
}

export function userXml(name: 'Owner' | 'Initiator', user: string): string {
  const escaped = escapeXml(user);
  return `<${name}><ID>${escaped}</ID><DisplayName>${escaped}</DisplayName></${name}>`;
}

export function etagXml(etag: string): string {
  return `<ETag>&quot;${escapeXml(etag)}&quot;</ETag>`;
}
