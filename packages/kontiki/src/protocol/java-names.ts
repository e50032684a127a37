/** The full name of a Java exception class, without its suffix in the first group. */
const CLASS =
  /\b(?:java|javax|org|io|com)\.(?:[a-z]\w{0,40}\.){1,12}([\w$]{0,80}?)(?:Exception|Error)\b/g;

/** Replaces Java class names by words: `java.io.IOException` by "I/O error". */
export function withoutJavaNames(text: string): string {
  if (!text.includes('Exception') && !text.includes('Error')) return text;
  return text.replace(CLASS, (_name, stem: string) => {
    const words = stem.match(/[A-Z]+(?![a-z])|[A-Z][a-z\d]*/g) ?? [];
    const plain = words.map((word) => (/[a-z]/.test(word) ? word.toLowerCase() : word));
    return [...plain.map((word) => (word === 'IO' ? 'I/O' : word)), 'error'].join(' ');
  });
}
