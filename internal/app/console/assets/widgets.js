// Small elements that several pages use.

import { denied, queryString } from './api.js';
import { h } from './dom.js';

/** @type {Record<Exclude<Tone, 'warn'>, string[]>} */
const STATES = {
  good: ['copying', 'copied', 'synced', 'alive', 'ok', 'done', 'finished', 'equal', 'writing'],
  bad: ['stopped', 'failed', 'not_owned', 'target_lost', 'silent', 'config_conflict', 'split_brain', 'different', 'open', 'critical',
    'suspect_source', 'lane_held', 'not_authorized', 'type_conflict', 'shifted'],
  busy: ['opening', 'padding', 'running', 'pending', 'not_yet_copied', 'draining', 'leaving', 'unstable', 'starting'],
  plain: ['closed', 'skipped', 'waiting', 'excluded', 'no_mirrored_topics', 'aborted', 'acknowledged', 'active_on_target',
    'staged', 'opened', 'default', 'standing_by'],
};

/** Returns the tone of a state. One that is not listed deserves a look. @param {string} state @returns {Tone} */
export const toneOf = (state) => /** @type {Tone} */ (Object.entries(STATES).find(([, states]) => states.includes(state))?.[0] ?? 'warn');

/** The symbol of the surrounding tone, so that colour is never the only sign. */
export const icon = () => h('span', { class: 'icon', 'aria-hidden': 'true' });

/** @param {string} state @param {string} text */
export const badge = (state, text = state) => h('span', { class: `badge ${toneOf(state)}` }, icon(), text);

/** A name that a user chose. @param {string} text */
export const name = (text) => h('bdi', { class: 'name' }, text);

/** @param {Child[]} children */
export const muted = (...children) => h('p', { class: 'muted' }, children);

/** Names go into the query, where any character is safe. @param {string} page @param {Query} query */
export const href = (page, query = {}) => `#/${page}${queryString(query)}`;

/** @param {string} link @param {{topic: string, partition: number}} lane */
export const laneLink = (link, { topic, partition }) => h('a', { href: href('lane', { link, topic, partition }) }, name(`${topic}/${partition}`));

/** @param {string} link @param {string} topic */
export const topicLink = (link, topic) => h('a', { href: href('topic', { link, topic }) }, name(topic));

/** @param {Tone} tone @param {Child[]} children */
export const notice = (tone, ...children) => h('div', { class: `notice ${tone}` }, icon(), h('div', {}, children));

/** @param {string} message */
export const failure = (message) => message && h('div', { class: 'notice bad', role: 'alert' }, icon(), h('div', {}, message));

/** Keeps each flag in a text on one line. @param {string} text */
export const withFlags = (text) => text.split(/(?<= )(--[a-z-]+)/).map((part, i) => (i % 2 ? h('span', { class: 'flag' }, part) : part));

/** What is wrong, and what to do about it. @param {Advice} about */
export const advice = ({ detail, remedy }) => [
  detail && h('p', { class: 'detail' }, detail),
  remedy && remedy !== 'by itself' && h('p', { class: 'detail' }, h('strong', {}, 'Remedy: '), withFlags(remedy)),
];

/** @param {string} title @param {Child[]} children */
export const card = (title, ...children) => h('section', { class: 'card padded', 'data-key': title }, h('h2', {}, title), children);

/** @param {[string, Child][]} pairs Those without a value are left out. */
export const facts = (pairs) => h('dl', { class: 'facts' },
  pairs.map(([term, value]) => value && h('div', { 'data-key': term }, h('dt', {}, term), h('dd', {}, value))));

/** @param {string} label @param {HTMLInputElement | HTMLSelectElement} control */
export const field = (label, control) => h('div', { class: 'field' }, h('label', { for: control.id }, label), control);

/** @param {Child} label @param {HTMLInputElement} box */
export const choice = (label, box) => h('label', { class: 'choice' }, box, h('span', {}, label));

/** @param {string} id @param {[string, string][]} options Values and their labels. */
export const select = (id, options) => h('select', { id }, options.map(([value, label]) => h('option', { value }, label)));

/** @param {string} id @param {Attributes} attributes */
export const input = (id, attributes = {}) => h('input', { id, autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...attributes });

/** A button that is disabled, with the reason, for a caller below role. @param {string} label @param {Role} role @param {() => void} onclick */
export function button(label, role, onclick) {
  const why = denied(role);
  return h('span', { class: 'action', 'data-key': label },
    h('button', { type: 'button', disabled: why !== '', title: why || null, onclick }, label),
    why && h('small', { class: 'muted' }, why));
}

/** @param {number} done @param {number} total @param {string} text */
export const progress = (done, total, text) => notice('busy', h('p', {}, text), h('progress', { value: done, max: total || 1, 'aria-label': 'Progress' }));

/**
 * @template Row
 * @param {string} label
 * @param {Row[]} rows
 * @param {(row: Row) => string} keyOf
 * @param {(Column<Row> | false)[]} columns
 */
export function table(label, rows, keyOf, columns) {
  const shown = columns.filter((column) => column !== false);
  /** @param {Row} row */
  function tableRow(row) {
    const tr = h('tr', { 'data-key': keyOf(row) }, shown.map((c) => h('td', { class: c.numeric && 'numeric' }, c.cell(row))));
    for (const b of tr.querySelectorAll('button')) b.setAttribute('aria-description', keyOf(row)); // all rows have the same labels
    return tr;
  }
  return h('div', { class: 'scroll', 'data-key': label }, h('table', { 'aria-label': label },
    h('thead', {}, h('tr', {}, shown.map((c) => h('th', { scope: 'col', class: c.numeric && 'numeric' }, c.title)))),
    h('tbody', {}, rows.map(tableRow))));
}

/** A question with a large answer. @param {Attributes} attributes @param {string} question @param {Child} answer @param {Child[]} more */
export const headline = (attributes, question, answer, ...more) =>
  h('div', attributes, h('p', { class: 'question' }, question), h('p', { class: 'answer' }, answer), more);
