// Numbers and times as text. A value that is not known is never shown as 0.

const UNKNOWN = 'unknown';

/** @param {number | null | undefined} n */
export const number = (n) => (n == null ? UNKNOWN : Math.round(n).toLocaleString('en-US'));

/** @param {number} n @param {string} noun @param {string} plural */
export const count = (n, noun, plural = `${noun}s`) => `${number(n)} ${n === 1 ? noun : plural}`;

/** The words before a count that is not exact, with a space. @param {Tally} tally */
export const qualifier = (tally) => (tally.records > 0 && { at_most: 'up to ', estimate: 'about ' }[tally.count]) || '';

/** @param {Tally | undefined} of */
export const tally = (of) => (of ? qualifier(of) + number(of.records) : UNKNOWN);

/** Offsets have no separators, so that they can be pasted into a command. @param {number | null} n */
export const offset = (n) => (n == null || n < 0 ? '–' : String(n));

/** @param {number} n */
export const compact = (n) => n.toLocaleString('en-US', { notation: 'compact', maximumFractionDigits: 1 });

/** @param {number | null} n */
export function bytes(n) {
  if (n == null) return UNKNOWN;
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  const i = Math.min(Math.floor(Math.log10(Math.max(n, 1)) / 3), units.length - 1);
  return `${(n / 1000 ** i).toFixed(i ? 1 : 0)} ${units[i]}`;
}

/** A stored size, in the units of `lockstep status`. @param {number} n */
export function binaryBytes(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const i = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), units.length - 1);
  return `${(n / 1024 ** i).toFixed(1)} ${units[i]}`;
}

/** A configured duration, which is not rounded. @param {number} s */
export function period(s) {
  const [size, unit] = /** @type {const} */ ([[86400, 'day'], [3600, 'hour'], [60, 'minute']]).find(([size]) => s % size === 0) ?? [1, 'second'];
  return count(s / size, unit);
}

/** @param {number | null | undefined} s */
export function seconds(s) {
  if (s == null) return UNKNOWN;
  if (s > 0 && s < 1) return `${Math.ceil(s * 1000)} ms`;
  if (s < 10) return `${Number(s.toFixed(1))} s`;
  if (s < 120) return `${Math.round(s)} s`;
  if (s < 7200) return `${Math.round(s / 60)} min`;
  if (s < 172800) return `${Number((s / 3600).toFixed(1))} h`;
  return `${Math.round(s / 86400)} days`;
}

/** @param {{ lag_seconds: number | null, lag_at_least?: boolean }} of */
export function lagTime(of) {
  return (of.lag_at_least ? 'at least ' : '') + seconds(of.lag_seconds);
}

/** Times are in UTC, like those in the service's messages. @param {string | undefined} at */
export function time(at) {
  if (!at || at.startsWith('0001')) return UNKNOWN;
  return `${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

/** Returns the seconds between two times. @param {string} from @param {string} to */
export const between = (from, to) => Math.max(0, (Date.parse(to) - Date.parse(from)) / 1000);

/** @param {Counts} counts */
export const byState = (counts) => Object.entries(counts.by_state ?? {}).map(([state, n]) => `${number(n)} ${state}`).join(', ');
