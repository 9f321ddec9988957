// The dialog that confirms a change. Where the API has a dry run, it shows that first and executes only what it showed.

import { by, messageOf, outcomeUnknown, post } from './api.js';
import { h, onSubmit, patch } from './dom.js';
import { count, number } from './format.js';
import { failure, muted, name, notice } from './widgets.js';

const MAX_STEPS = 50;

/**
 * @param {object} change
 * @param {string} change.title
 * @param {Child} [change.body]
 * @param {HTMLInputElement} [change.planInput] An input that the plan depends on.
 * @param {() => Promise<Step[]>} [change.plan] The dry run.
 * @param {boolean} [change.skipsGrow] What it skips grows with the traffic, which is no change of the plan.
 * @param {() => Promise<Step[] | void>} change.run Without steps to show, the dialog closes.
 */
export function confirmChange({ title, body, planInput, plan, skipsGrow = false, run }) {
  const result = h('div', { class: 'stack', 'aria-live': 'polite' });
  const confirm = h('button', { id: 'confirm', class: 'primary' }, 'Confirm');
  const preview = h('button', { type: 'button', hidden: !planInput, onclick: () => showPlan() }, 'Show plan');
  const close = h('button', { type: 'button', autofocus: !planInput, onclick: () => dialog.close() }, 'Cancel');
  const fields = h('fieldset', { class: 'stack' }, body);
  const form = h('form', { class: 'stack' }, h('h2', { id: 'dialog-title' }, title), fields, result, h('div', { class: 'buttons' }, close, preview, confirm));
  /** @type {HTMLDialogElement} */
  const dialog = h('dialog', { 'aria-labelledby': 'dialog-title' }, form);
  /** @type {Step[]} */
  let shown = [];

  /** @param {Step[]} steps @param {Child} [note] */
  function offer(steps, note) {
    shown = steps;
    patch(result, note, stepList(steps, false));
    confirm.disabled = steps.every((step) => step.refused);
    confirm.className = steps.some((step) => step.deletes > 0 || step.leaves > 0) ? 'danger' : 'primary';
  }

  async function showPlan() {
    if (!plan || planInput?.reportValidity() === false) return;
    const planned = planInput?.value;
    confirm.disabled = true;
    patch(result, muted('Planning…'));
    try {
      const steps = await plan();
      if (planned === planInput?.value) offer(steps);
    } catch (error) {
      patch(result, failure(messageOf(error)));
    }
  }

  async function execute() {
    // The service plans again when it executes, and the dialog may have been open for long.
    const now = (await plan?.()) ?? [];
    if (!dialog.open) return;
    if (!now.every((step) => step.refused || wasShown(step, shown, skipsGrow))) {
      fields.disabled = false;
      return offer(now, notice('warn', 'The plan has changed, and nothing was done. Review it and confirm again.'));
    }
    close.textContent = 'Close';
    confirm.hidden = preview.hidden = true;
    const steps = await run().catch((error) => {
      throw outcomeUnknown(error) ? new Error(`${messageOf(error)}. The change may have been made: check before you repeat it.`) : error;
    });
    if (steps) patch(result, stepList(steps, true));
    else dialog.close();
  }

  onSubmit(form, () => {
    confirm.disabled = fields.disabled = true;
    close.focus();
    patch(result, muted('Working…'));
    execute().catch((error) => patch(result, failure(messageOf(error))));
  });
  planInput?.addEventListener('input', () => {
    confirm.disabled = true;
    patch(result);
  });
  planInput?.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter') return;
    event.preventDefault();
    showPlan();
  });
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  confirm.disabled = plan !== undefined;
  if (planInput?.value !== '') showPlan();
}

/**
 * Reports whether a step does what a shown one does, at no higher cost. Offsets move with the traffic, so numbers in the
 * text are ignored.
 * @param {Step} step @param {Step[]} shown @param {boolean} skipsGrow
 */
function wasShown(step, shown, skipsGrow) {
  const words = (/** @type {Step} */ s) => s.does.replace(/\b\d+\b/g, '');
  return shown.some((s) => !s.refused && s.subject === step.subject && words(s) === words(step) &&
    (step.leaves <= s.leaves || (skipsGrow && s.leaves > 0)) && step.deletes <= s.deletes);
}

/** @param {Step[]} steps @param {boolean} executed */
function stepList(steps, executed) {
  if (steps.length === 0) return muted('There is nothing to do.');
  const accepted = steps.filter((step) => !step.refused);
  const skips = accepted.reduce((sum, step) => sum + step.leaves, 0);
  const deletes = accepted.reduce((sum, step) => sum + step.deletes, 0);
  const costs = [
    skips > 0 && `Skips ${count(skips, 'source offset')}.`,
    deletes > 0 && `Deletes ${count(deletes, 'record')} on the target.`,
    accepted.some((step) => !step.can_undo) && 'This cannot be undone.',
  ].filter(Boolean).join(' ');
  const problem = (/** @type {Step} */ step) => step.refused || step.error || (executed && !step.done ? 'it did not finish' : '');
  const ordered = [...steps.filter(problem), ...steps.filter((step) => !problem(step))];
  return [
    ordered.slice(0, MAX_STEPS).map((step) => notice(problem(step) ? 'bad' : executed ? 'good' : 'plain',
      h('p', {}, name(step.subject), ' ', h('span', { class: 'muted' }, executed && step.done ? 'Done' : step.state)),
      h('p', {}, step.does),
      problem(step) && h('p', {}, h('strong', {}, step.refused ? 'Refused: ' : 'Not done: '), problem(step)))),
    steps.length > MAX_STEPS && muted(`And ${number(steps.length - MAX_STEPS)} more.`),
    !executed && costs && notice('warn', h('strong', {}, costs)),
  ];
}

/** Posts a request whose response has steps. @param {string} path @param {object} body @returns {Promise<Step[]>} */
export async function postSteps(path, body) {
  /** @type {{steps: Step[]}} */
  const response = await post(path, { ...body, by: by() });
  return response.steps;
}
