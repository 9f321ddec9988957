// The charts of a link: the service's day of history, followed by the finer samples of the last minutes.

import { get, linkPath, messageOf } from './api.js';
import { chart } from './chart.js';
import { h, patch } from './dom.js';
import { bytes, compact, count, number, seconds } from './format.js';
import { live, poll } from './live.js';
import { muted } from './widgets.js';

const HISTORY_EVERY_MS = 60_000;
const RECENT_INTERVAL_S = 10; // while no console is open
const RANGES = { '5 minutes': 300, '1 hour': 3600, '24 hours': 86_400 };

/** @param {Sample[]} samples @param {number} interval The usual seconds between them. */
const timed = (samples, interval) => samples.map((sample) => ({ at: Date.parse(sample.at) / 1000, sample, interval }));

/** @param {string} link @param {AbortSignal} signal */
export function trafficCharts(link, signal) {
  const charts = [
    chart(signal, {
      title: 'Throughput', value: (s) => s.records_per_second, minTop: 10, tick: (n) => `${compact(n)}/s`,
      describe: (s) => `${number(s.records_per_second)} records/s · ${bytes(s.bytes_per_second)}/s`,
    }),
    chart(signal, {
      title: 'Lag', value: (s) => s.lag_seconds, minTop: 0.2, tick: seconds,
      describe: (s) => (s.lag_records == null ? 'unknown' : `${seconds(s.lag_seconds)} · ${count(s.lag_records, 'record')}`),
    }),
  ];
  const ranges = h('div', { class: 'ranges', role: 'group', 'aria-label': 'Time range' });
  const element = h('div', {}, h('div', { class: 'pair' }, charts.map((c) => c.element)), ranges);
  let range = RANGES['1 hour'];
  let history = timed([], 0);
  let error = '';

  function draw() {
    const recent = timed(live.link(link)?.traffic ?? [], RECENT_INTERVAL_S);
    const from = Date.parse(live.overview.at) / 1000 - range;
    const shown = [...history.filter((p) => p.at + p.interval <= (recent[0]?.at ?? Infinity)), ...recent].filter((p) => p.at >= from);
    // A point without a sample interrupts the line where nothing was measured.
    const points = shown.flatMap((p, i) => (shown[i + 1]?.at - p.at > 2.5 * p.interval ? [p, { at: p.at + 1 }] : [p]));
    for (const c of charts) c.update(points);
    patch(ranges, error && muted(`The history could not be loaded: ${error}`), Object.entries(RANGES).map(([label, length]) =>
      h('button', { type: 'button', class: 'quiet', 'aria-pressed': String(length === range), onclick: () => choose(length) }, label)));
  }

  /** @param {number} length */
  function choose(length) {
    range = length;
    draw();
  }

  async function loadHistory() {
    if (!live.link(link)) return;
    try {
      /** @type {{interval_seconds: number, traffic: Sample[]}} */
      const day = await get(linkPath(link, 'traffic'));
      [history, error] = [timed(day.traffic, day.interval_seconds), ''];
    } catch (e) {
      error = messageOf(e);
    }
    if (!signal.aborted) draw();
  }

  requestAnimationFrame(() => setTimeout(() => poll(signal, () => HISTORY_EVERY_MS, loadHistory))); // after the first paint
  return { element, draw };
}
