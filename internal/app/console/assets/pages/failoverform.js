// Plans a failover or a failback, and asks for confirmation. Only the plan that is on the screen can be started.

import { denied, linkPath, messageOf, post } from '../api.js';
import { h, onSubmit, patch } from '../dom.js';
import { live } from '../live.js';
import { choice, failure, field, input, muted } from '../widgets.js';
import { doubles, failbackOptions, failoverOptions } from './failoveroptions.js';
import { planView } from './failoverview.js';

const PLAN_OLD_AFTER_MS = 60_000;

/**
 * @param {Page} page
 * @param {Link} link
 * @param {RunKind} kind
 * @param {(request: {options: FailoverOptions, force?: boolean, reason: string}) => void} start
 */
export function failoverForm(page, link, kind, start) {
  const back = kind === 'failback';
  const choices = back ? failbackOptions(link) : failoverOptions(link);
  const reason = input('reason', { maxlength: 200 });
  const force = input('force', { type: 'checkbox' });
  const typed = input('confirm-name');
  const submit = h('button', { class: 'danger' }, back ? 'Fail back' : 'Fail over');
  const forceChoice = choice(h('strong', {}, 'Force it: I accept every reason above why this failover is not safe.'), force);
  const status = h('div', { role: 'status' });
  const planCard = h('div');
  const scope = h('p');
  const blocked = h('small', { class: 'muted' });
  const confirmation = h('form', { class: 'card padded', hidden: true }, h('h2', {}, 'Confirm'), scope, forceChoice,
    h('div', { class: 'form-row' }, field('Reason (optional)', reason), field(`Type ${page.link} to confirm`, typed), submit), blocked);
  const element = h('div', { class: 'stack', hidden: true }, choices.form, status, planCard, confirmation);

  /** @type {Plan | undefined} */
  let plan;
  let plannedAt = 0;
  let version = 0; // grows whenever the plan on the screen is replaced or dropped
  let checking = false;

  /** @param {FailoverOptions} options @returns {Promise<Plan>} */
  const dryRun = async (options) => /** @type {{plan: Plan}} */ (await post(linkPath(page.link, kind), { options, dry_run: true })).plan;

  function obstacle() {
    if (plan?.safe !== 'yes' && !force.checked) return denied('admin') || `This plan is not safe. Fix its reasons and plan again${back ? '' : ', or force it'}.`;
    return denied('admin') || (checking ? 'Checking the plan again…' : typed.value.trim() !== page.link ? "Type the link's name to enable the button." : '');
  }

  function draw() {
    confirmation.hidden = !plan;
    const outdated = live.stale() ? 'Lockstep is not responding.' : Date.now() - plannedAt > PLAN_OLD_AFTER_MS ? 'It was safe then; plan again for current figures.' : '';
    patch(planCard, plan && h('section', { id: 'plan', class: 'card padded' }, h('h2', {}, 'Plan'), planView(plan, plan.safe === 'yes' ? outdated : '', makePlan)));
    patch(scope, back
      ? `${link.source} becomes the standby of ${link.target}. ${doubles(plan) ?? ''}`.trim()
      : `${link.target} takes over from ${link.source} for ${plan?.options?.topics?.join(', ') ?? 'every topic of this link'}.`);
    forceChoice.hidden = back || plan?.safe === 'yes';
    reason.disabled = typed.disabled = force.disabled = denied('admin') !== '';
    submit.disabled = obstacle() !== '';
    patch(blocked, obstacle());
  }

  /** @param {Plan | undefined} next @param {Child} [note] */
  function show(next, note) {
    plan = next;
    if (next) choices.offerFor?.(next);
    plannedAt = Date.now();
    force.checked = false;
    typed.value = '';
    patch(status, note);
    draw();
    return ++version;
  }

  async function makePlan() {
    const mine = show(undefined, muted('Planning…'));
    try {
      let next = await dryRun(choices.read());
      if (mine === version && choices.adjust?.(next)) next = await dryRun(choices.read());
      if (mine === version) show(next);
    } catch (error) {
      if (mine === version) show(undefined, failure(`The ${kind} could not be planned: ${messageOf(error)}`));
    }
  }

  /** @param {Plan} confirmed */
  async function confirm(confirmed) {
    const mine = version;
    const options = confirmed.options ?? {}; // with the topics that the patterns matched
    const forced = confirmed.safe !== 'yes';
    if (forced) { // without force, the run itself rejects any new reason
      const now = await dryRun(options);
      if (mine !== version || page.signal.aborted) return;
      const added = newReason(confirmed, now);
      if (added) return refuse(now, `A reason was added since the plan was shown, and nothing was done: ${added}`);
    }
    show(undefined);
    start({ options, force: forced || undefined, reason: reason.value });
  }

  /** @param {Plan | undefined} next @param {string} message */
  function refuse(next, message) {
    show(next, failure(message));
    status.scrollIntoView({ block: 'center' });
  }

  onSubmit(choices.form, makePlan);
  choices.form.addEventListener('input', (event) => {
    if (event.target instanceof HTMLInputElement && event.target.type === 'text') show(undefined, muted('The options have changed. Plan again.'));
    else makePlan();
  });
  confirmation.addEventListener('input', draw);
  onSubmit(confirmation, async () => {
    if (!plan || obstacle()) return;
    checking = true;
    draw();
    await confirm(plan).catch((error) => refuse(undefined, `Nothing was done: ${messageOf(error)}`));
    checking = false;
    draw();
  });
  live.subscribe(page.signal, draw);
  return { element, makePlan, dropPlan: () => void show(undefined) };
}

/** @param {Plan} plan */
const reasons = (plan) => plan.findings?.filter((finding) => finding.level === 'unsafe') ?? [];

/** Returns an unsafe finding that the confirmed plan did not have, or had for fewer items. @param {Plan} confirmed @param {Plan} now */
function newReason(confirmed, now) {
  const items = (/** @type {Plan} */ plan, /** @type {string} */ kind) =>
    reasons(plan).reduce((sum, f) => sum + (f.kind === kind ? f.items?.length || 1 : 0), 0);
  return reasons(now).find((f) => items(now, f.kind) > items(confirmed, f.kind))?.detail;
}
