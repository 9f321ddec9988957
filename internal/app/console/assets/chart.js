// A line chart of a link's traffic.

import { h, patch } from './dom.js';

const HEIGHT = 132;
const MIN_WINDOW_S = 30;

/** @returns {Promise<PlotClass>} */
async function loadPlot() {
  try {
    Intl.getCanonicalLocales(navigator.language);
  } catch {
    // Under the POSIX locale Chromium reports "en-US@posix", on which uPlot throws while it loads.
    Object.defineProperty(navigator, 'language', { value: 'en-US' });
  }
  return (await import(new URL('uplot/uPlot.esm.js', import.meta.url).href)).default;
}

/** @param {number} unixSeconds */
const clock = (unixSeconds) => new Date(unixSeconds * 1000).toISOString().slice(11, 19);

/**
 * @param {AbortSignal} signal
 * @param {object} spec
 * @param {string} spec.title
 * @param {(sample: Sample) => number | null} spec.value
 * @param {number} spec.minTop The axis reaches at least this far, so that noise looks small.
 * @param {(value: number) => string} spec.tick
 * @param {(sample: Sample) => string} spec.describe
 */
export function chart(signal, { title, value, minTop, tick, describe }) {
  const reading = h('span', { class: 'reading' });
  const area = h('div', { class: 'plot', 'aria-hidden': 'true' });
  const element = h('figure', { class: `chart ${title.toLowerCase()}` }, h('figcaption', {}, h('h3', {}, title), reading), area);
  /** @type {{at: number, sample?: Sample}[]} */
  let points = [];
  /** @type {Plot | undefined} */
  let plot;

  const data = () => [points.map((p) => p.at), points.map((p) => (p.sample ? value(p.sample) : null))];

  function caption() {
    const hovered = points[plot?.cursor.idx ?? -1];
    const sample = (hovered ?? points.at(-1))?.sample;
    patch(reading, hovered && `${clock(hovered.at)} UTC · `, sample ? describe(sample) : 'no data yet');
  }

  // A canvas cannot use CSS variables, so the colours are read from properties that pages.css sets.
  const colour = (/** @type {string} */ property) => () => getComputedStyle(area).getPropertyValue(property);
  const axis = { stroke: colour('color'), font: '11px system-ui, sans-serif', ticks: { show: false } };
  const options = {
    height: HEIGHT,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    hooks: { setCursor: [caption] },
    scales: {
      x: {
        time: false,
        range() {
          const last = points.at(-1)?.at ?? Date.now() / 1000;
          return [Math.min(points[0]?.at ?? last, last - MIN_WINDOW_S), last];
        },
      },
      y: { range: (/** @type {Plot} */ _, /** @type {number} */ _min, /** @type {number | null} */ max) => [0, Math.max(minTop, (max ?? 0) * 1.15)] },
    },
    axes: [
      { ...axis, size: 28, gap: 10, space: 90, grid: { show: false }, incrs: [10, 15, 30, 60, 120, 300, 900, 1800, 3600, 10800, 21600, 86400],
        values: (/** @type {Plot} */ _, /** @type {number[]} */ ticks) => ticks.map(clock) },
      { ...axis, size: 66, space: 28, grid: { stroke: colour('border-top-color'), width: 1 },
        values: (/** @type {Plot} */ _, /** @type {number[]} */ ticks) => ticks.map(tick) },
    ],
    series: [{}, { stroke: colour('border-left-color'), fill: colour('border-right-color'), width: 2, points: { show: false } }],
  };

  loadPlot().then((Plot) => {
    if (signal.aborted) return;
    plot = new Plot({ ...options, width: area.clientWidth }, data(), area);
    const resize = new ResizeObserver(() => plot?.setSize({ width: area.clientWidth, height: HEIGHT }));
    resize.observe(area);
    signal.addEventListener('abort', () => {
      resize.disconnect();
      plot?.destroy();
    });
  }, () => patch(area, 'The chart could not be loaded. Reload the page.'));

  /** @param {typeof points} next */
  function update(next) {
    points = next;
    plot?.setData(data());
    caption();
  }
  return { element, update };
}
