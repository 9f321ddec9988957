// Starts the console: theme, sign-in, navigation and the warning about old data.

import { get, messageOf, session, SIGN_IN } from './api.js';
import { byId, h, patch } from './dom.js';
import { seconds } from './format.js';
import { isIdle, live, poll } from './live.js';
import { showChanges } from './pages/changes.js';
import { showDifferences } from './pages/differences.js';
import { showDrill, showDrills } from './pages/drills.js';
import { showFailback, showFailover } from './pages/failover.js';
import { showGaps } from './pages/gaps.js';
import { showGroup, showGroups } from './pages/groups.js';
import { showLane, showLanes } from './pages/lanes.js';
import { showNodes } from './pages/nodes.js';
import { showOverview } from './pages/overview.js';
import { signInForm } from './pages/signin.js';
import { showTopic, showTopics } from './pages/topics.js';
import { showVerification } from './pages/verification.js';
import { failure, field, href, muted, name, select } from './widgets.js';

/**
 * A route with a parent is reached from that page, not from the navigation. A global one is not about one link.
 * @type {{path: string, title: string, show: (page: Page) => void, parent?: string, global?: boolean}[]}
 */
const ROUTES = [
  { path: '', title: 'Overview', show: showOverview, global: true },
  { path: 'topics', title: 'Topics', show: showTopics },
  { path: 'topic', title: 'Topic', show: showTopic, parent: 'topics' },
  { path: 'differences', title: 'Differences', show: showDifferences, parent: 'topics' },
  { path: 'lanes', title: 'Lanes', show: showLanes },
  { path: 'lane', title: 'Lane', show: showLane, parent: 'lanes' },
  { path: 'groups', title: 'Groups', show: showGroups },
  { path: 'group', title: 'Group', show: showGroup, parent: 'groups' },
  { path: 'gaps', title: 'Gaps', show: showGaps },
  { path: 'verification', title: 'Verification', show: showVerification },
  { path: 'drills', title: 'Drills', show: showDrills },
  { path: 'drill', title: 'Drill', show: showDrill, parent: 'drills' },
  { path: 'failover', title: 'Failover', show: showFailover },
  { path: 'failback', title: 'Failback', show: showFailback, parent: 'failover' },
  { path: 'changes', title: 'Changes', show: showChanges, global: true },
  { path: 'nodes', title: 'Nodes', show: showNodes, global: true },
];

const THEME_KEY = 'lockstep.theme';
const main = byId('main');
let signedIn = new AbortController();
let onPage = new AbortController();
let lastLink = '';

function leavePage() {
  onPage.abort();
  onPage = new AbortController();
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
}

/** Shows the page that the address names. */
function navigate() {
  leavePage();
  const [path, ...query] = location.hash.replace(/^#\/?/, '').split('?');
  const params = new URLSearchParams(query.join('?'));
  const route = ROUTES.find((r) => r.path === path) ?? ROUTES[0];
  const section = route.parent ?? route.path;
  const { links } = live.overview;
  const active = links.filter((l) => !isIdle(l));
  const link = params.get('link') ?? (active.find((l) => l.name === lastLink) ?? active.at(0) ?? links.at(0))?.name ?? '';
  if (live.link(link)) lastLink = link;
  if (!route.global && !params.has('link')) { // a reload must show the same link
    params.set('link', link);
    history.replaceState(null, '', `#/${route.path}?${params}`);
  }

  live.subscribe(onPage.signal, () => drawNav(section));
  document.title = [route.title, !route.global && link, 'Lockstep'].filter(Boolean).join(' · ');
  const root = h('div', { class: 'stack' });
  main.replaceChildren(h('div', { class: 'page-head' }, h('h1', {}, route.title), !route.global && linkPicker(link, section)), root);
  main.ariaBusy = 'true';
  const { signal } = onPage;
  const ready = () => {
    if (!signal.aborted) main.ariaBusy = 'false';
  };
  if (route.global || live.link(link)) return route.show({ root, link, params, signal, ready });
  patch(root, links.length ? failure(`There is no link "${link}".`) : muted('No links are configured.'));
  ready();
}

/** A service that only writes archives has no pages about links. @param {string} section */
function drawNav(section) {
  const routes = ROUTES.filter((r) => !r.parent && (r.global || live.overview.links.length > 0));
  patch(byId('nav'), routes.map((r) =>
    h('a', { href: href(r.path, r.global || !lastLink ? {} : { link: lastLink }), 'aria-current': r.path === section && 'page', 'data-key': r.title }, r.title)));
}

/** @param {string} current @param {string} path */
function linkPicker(current, path) {
  const { links } = live.overview;
  const describe = (/** @type {Link} */ l) => `${l.name} (${l.source} → ${l.target})`;
  if (links.length === 0) return null;
  if (links.length === 1 && links[0].name === current) return muted('Link ', name(describe(links[0])));
  const picker = select('link', links.map((l) => [l.name, describe(l)]));
  picker.value = current;
  picker.addEventListener('change', () => {
    location.hash = href(path, { link: picker.value });
  });
  return field('Link', picker);
}

/** @param {boolean} stale */
function drawOffline(stale) {
  document.body.classList.toggle('stale', stale);
  byId('offline').hidden = !stale;
  patch(byId('offline-title'), stale && (live.error ? 'Lockstep is not responding.' : 'Waiting for Lockstep to respond.'));
  patch(byId('offline-detail'), stale && [
    live.receivedAt > 0 && `The data below are ${seconds(live.ageSeconds())} old. `,
    live.error && [`Retrying after: ${live.error}. `, h('code', {}, 'lockstep failover'), ' works without the service.'],
  ]);
}

/** @param {Caller} [caller] */
function drawCaller(caller) {
  const viewer = caller?.role === 'viewer' && h('span', { title: SIGN_IN }, 'Read-only · sign in with ', h('code', {}, 'lockstep console'));
  patch(byId('caller'), caller?.tokens ? [name(caller.name), ` · ${caller.role}`] : viewer);
  byId('sign-out').hidden = !caller || !session.token() || (!caller.tokens && caller.role === 'viewer');
}

/** Signs in if the address ends with a token, and removes that from the address bar. */
function takeToken() {
  const found = /[#&]token=([^&]*)$/.exec(location.hash);
  if (!found) return false;
  history.replaceState(null, '', location.hash.slice(0, found.index) || '#/');
  session.signIn(decodeURIComponent(found[1]));
  return true;
}

function endSession() {
  signedIn.abort();
  signedIn = new AbortController();
  leavePage();
  drawOffline(false);
  drawCaller();
  patch(byId('nav'));
}

/** @param {string} message */
function askForToken(message) {
  endSession();
  session.signOut();
  document.title = 'Sign in · Lockstep';
  main.replaceChildren(signInForm(message, start));
  main.ariaBusy = 'false';
  byId('token').focus();
}

function start() {
  endSession();
  const { signal } = signedIn;
  main.replaceChildren(muted('Connecting…'));
  main.ariaBusy = 'true';
  let known = false;
  // Repeated, because a token's role can change while the console is open.
  poll(signal, () => (known ? 60_000 : 2000), async () => {
    try {
      session.caller = await get('whoami');
    } catch (error) {
      if (!known && !signal.aborted) patch(main, failure(`Lockstep is not responding: ${messageOf(error)}. Retrying.`));
      return;
    }
    if (signal.aborted) return;
    drawCaller(session.caller);
    if (!known) showPages(signal);
    known = true;
  });
}

/** @param {AbortSignal} signal */
function showPages(signal) {
  let started = false;
  live.start(signal);
  live.subscribe(signal, () => {
    drawOffline(live.receivedAt ? live.stale() : live.error !== '');
    if (started || !live.receivedAt) return;
    started = true;
    navigate();
    addEventListener('hashchange', () => {
      const picking = document.activeElement?.id === 'link'; // arrow keys step through the links
      navigate();
      scrollTo(0, 0);
      ((picking && document.getElementById('link')) || main).focus({ preventScroll: true });
    }, { signal });
  });
}

/** Follows the system's theme unless the user has chosen the other one. */
function startTheme() {
  const dark = matchMedia('(prefers-color-scheme: dark)');
  const system = () => (dark.matches ? 'dark' : 'light');
  const current = () => localStorage.getItem(THEME_KEY) ?? system();
  const other = () => (current() === 'dark' ? 'light' : 'dark');
  function apply() {
    document.documentElement.dataset.theme = current();
    byId('theme').textContent = other() === 'dark' ? 'Dark theme' : 'Light theme';
    live.notify(); // redraws the charts
  }
  byId('theme').addEventListener('click', () => {
    if (other() === system()) localStorage.removeItem(THEME_KEY);
    else localStorage.setItem(THEME_KEY, other());
    apply();
  });
  dark.addEventListener('change', apply);
  apply();
}

byId('skip').addEventListener('click', (event) => {
  event.preventDefault(); // the fragment is the route
  main.focus();
});
byId('sign-out').addEventListener('click', () => {
  if (session.caller.tokens) return askForToken('');
  session.signOut();
  start();
});
addEventListener('hashchange', () => takeToken() && start()); // a link that is pasted into an open console loads no page
session.onUnauthorized = () => askForToken(session.token() ? 'This token is not valid. It may have been revoked.' : '');
startTheme();
takeToken();
start();
