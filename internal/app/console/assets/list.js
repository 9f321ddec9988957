// Page content that refreshes itself, and lists that the service searches and pages.

import { get, messageOf } from './api.js';
import { h, patch } from './dom.js';
import { number } from './format.js';
import { poll } from './live.js';
import { failure, field, input } from './widgets.js';

const PAGE_SIZE = 50;
const EVERY_MS = 4000;
const TYPING_PAUSE_MS = 250;

/**
 * Loads and draws a page's data until the user leaves. After an error the previous data stay, marked as old.
 * Returns a function that refreshes at once.
 * @template T
 * @param {Page} page
 * @param {() => Promise<T>} load
 * @param {(data: T) => void} draw
 * @param {() => number} pauseMs
 */
export function watch(page, load, draw, pauseMs = () => EVERY_MS) {
  const errors = h('div', { class: 'load-error' });
  page.root.prepend(errors);
  return poll(page.signal, pauseMs, async () => {
    let error = '';
    try {
      const data = await load();
      if (!page.signal.aborted) draw(data);
    } catch (e) {
      error = `This page could not be updated: ${messageOf(e)}`;
    }
    patch(errors, failure(error));
    page.ready();
  });
}

/**
 * Adds a list with search, filters and paging. They are kept in the address, so it can be reloaded and shared.
 * @template {{total: number}} T
 * @param {Page} page
 * @param {object} list
 * @param {string} list.path
 * @param {Query} [list.query] Sent with every request.
 * @param {string} list.search What the search matches.
 * @param {[string, HTMLSelectElement][]} [list.filters] Labels and controls. A control's id is its query parameter.
 * @param {string} list.empty
 * @param {(data: T) => Child} list.draw
 * @param {() => number} [list.pauseMs]
 */
export function pagedList(page, { path, query = {}, search, filters = [], empty, draw, pauseMs }) {
  const { params } = page;
  const q = input('search', { type: 'search', placeholder: search, value: params.get('q') });
  const rows = h('div');
  const range = h('span', { class: 'muted', role: 'status' });
  const previous = h('button', { type: 'button', onclick: () => turnTo(offset() - PAGE_SIZE) }, 'Previous');
  const next = h('button', { type: 'button', onclick: () => turnTo(offset() + PAGE_SIZE) }, 'Next');
  const pager = h('div', { class: 'pager', hidden: true }, range, previous, next);
  page.root.append(h('div', { class: 'card' },
    h('div', { class: 'toolbar' }, field('Search', q), filters.map(([label, control]) => field(label, control))), rows, pager));

  const offset = () => Math.max(0, Number.parseInt(params.get('offset') ?? '', 10) || 0);

  /** @param {string} name @param {string} value */
  function set(name, value) {
    if (page.signal.aborted) return;
    params.delete('offset');
    if (value) params.set(name, value);
    else params.delete(name);
    history.replaceState(null, '', `${location.hash.split('?')[0]}?${params}`);
    refresh();
  }

  /** @param {number} first */
  const turnTo = (first) => set('offset', first > 0 ? String(first) : '');

  let typing = 0;
  q.addEventListener('input', () => {
    clearTimeout(typing);
    typing = setTimeout(() => set('q', q.value), TYPING_PAUSE_MS);
  });
  for (const [, control] of filters) {
    const value = params.get(control.id) ?? control.value;
    if (![...control.options].some((option) => option.value === value)) control.append(h('option', { value }, value));
    control.value = value;
    control.addEventListener('change', () => set(control.id, control.value));
  }

  async function load() {
    const chosen = Object.fromEntries(filters.map(([, control]) => [control.id, control.value]));
    const first = offset();
    /** @type {T} */
    const data = await get(path, { ...query, ...chosen, q: params.get('q') ?? '', offset: first, limit: PAGE_SIZE });
    return { data, first };
  }

  const refresh = watch(page, load, ({ data, first }) => {
    if (first > 0 && first >= data.total) return turnTo(Math.floor((data.total - 1) / PAGE_SIZE) * PAGE_SIZE); // the list got shorter
    const content = draw(data);
    const filtered = params.has('q') || params.has('state');
    patch(rows, data.total ? content : h('p', { class: 'empty' }, filtered ? 'Nothing matches.' : empty));
    const last = Math.min(first + PAGE_SIZE, data.total);
    patch(range, `${number(first + 1)}–${number(last)} of ${number(data.total)}`);
    pager.hidden = data.total === 0;
    previous.disabled = first === 0;
    next.disabled = last === data.total;
  }, pauseMs);
  return refresh;
}

/** Returns the options of a state filter: the usual states, and those that occur now. @param {string[]} usual @param {Counts} [counts] */
export function stateOptions(usual, counts) {
  const states = [...new Set([...usual, ...Object.keys(counts?.by_state ?? {})])];
  return /** @type {[string, string][]} */ ([['', 'All'], ...states.map((state) => [state, state])]);
}
