export const NONE = '–';

type Maybe = number | null | undefined;

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const brief = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });
const calendar = new Intl.DateTimeFormat(undefined, {
  dateStyle: 'medium',
  timeStyle: 'short',
  hourCycle: 'h23',
});
const exact = new Intl.DateTimeFormat(undefined, {
  dateStyle: 'medium',
  timeStyle: 'long',
  hourCycle: 'h23',
});
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

const orNone = (format: (value: number) => string) => (value: Maybe) =>
  value === null || value === undefined ? NONE : format(value);

export const count = orNone(whole.format);
export const decimal = orNone((value) => (value < 1000 ? brief : whole).format(value));
export const milliseconds = orNone((value) => `${decimal(value)} ms`);
export const time = orNone(clock.format);
export const date = orNone(calendar.format);
export const instant = orNone(exact.format);

export const bytes = orNone((value) => {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${decimal(value / 1024 ** power)} ${UNITS[power]}`;
});
export const bytesPerSecond = orNone((value) => `${bytes(value)}/s`);

export const duration = orNone((ms) => {
  const seconds = Math.round(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800
    ? `${Math.round(seconds / 3600)} h`
    : `${Math.round(seconds / 86_400)} d`;
});

export const plural = (value: number, noun: string): string =>
  `${count(value)} ${noun}${value === 1 ? '' : 's'}`;

export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** Spells out the characters that are invisible, or that reorder the text around them. */
export const visible = (text: string): string =>
  text.replace(
    /[\p{Cc}\p{Bidi_Control}\u200b\u2028\u2029\ufeff]/gu,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
