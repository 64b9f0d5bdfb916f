import { ApiError, get, NO_ANSWER, promptly } from '../lib/api.js';
import { fill, h, icon, update } from '../lib/dom.js';
import { visible } from '../lib/format.js';
import { live } from '../lib/live.js';
import { loadMe, mayOnCluster, me } from '../lib/me.js';
import { currentRoute, href } from '../lib/router.js';
import { toggleTheme } from '../lib/theme.js';
import { offeredSections } from '../sections.js';
import { button } from './controls.js';
import { healthBadge } from './health.js';
import { openJump } from './jump.js';
import { card, empty, pageHead, status } from './layout.js';

/**
 * The frame around the pages. A page is a module in pages/ whose default export takes a `page` and returns its
 * content. The `page` has the address's `parts` and `query`, a place for `problems`, and a `signal` that tells its end.
 */
export function createShell(onLogOut) {
  const closed = new AbortController();
  const menu = h('nav.menu', { 'aria-label': 'Pages' });
  const health = h('div.health-link');
  const main = h('main.page.stack', { tabindex: -1 });
  let left = new AbortController();

  const showMenu = () =>
    update(
      menu,
      offeredSections().map((one) => menuLink(one, one === currentSection())),
    );

  async function showPage() {
    left.abort();
    left = new AbortController();
    const page = { ...currentRoute(), signal: left.signal, problems: h('div.problem') };
    showMenu();
    main.inert = true;
    const [head, ...content] = await contentOf(page).catch(failure);
    if (page.signal.aborted) return;
    main.inert = false;
    fill(main, head, page.problems, content);
    scrollTo(0, 0);
    if (!menu.contains(document.activeElement)) main.focus({ preventScroll: true });
  }

  async function refresh(signal) {
    const show = (badge) => update(health, h('span.version', `v${me.version}`), badge);
    try {
      await loadMe(promptly());
      showMenu();
      const cluster = mayOnCluster('Describe') && (await get('cluster', null, AbortSignal.any([signal, promptly()])));
      show(cluster && h('a', { href: href(['cluster']) }, healthBadge(cluster.status)));
    } catch (error) {
      show(h('span.stale', status('bad', error.status === 0 ? 'No answer' : 'Unknown')));
    }
  }

  live({ signal: closed.signal, problems: h('div') }, refresh, 5000);
  const quiet = (symbol) => ({ symbol, kind: 'quiet', isIconOnly: true });
  const sidebar = h(
    'div',
    h('a.brand', { href: href([]) }, h('img', { src: 'console/logo.svg', alt: '', width: 28, height: 28 }), 'FlyMQ'),
    h(
      'button.jump-button',
      { type: 'button', onclick: openJump },
      icon('magnifying-glass'),
      h('span', 'Go to'),
      h('kbd', navigator.platform.startsWith('Mac') ? '⌘ K' : 'Ctrl K'),
    ),
    menu,
    health,
    h(
      'div.account',
      h('span.avatar', { 'aria-hidden': 'true' }, [...me.user][0]),
      h('span.user', visible(me.user)),
      button('Switch between light and dark', toggleTheme, quiet('circle-half-stroke')),
      button('Log out', onLogOut, quiet('arrow-right-from-bracket')),
    ),
  );
  const skip = h('button.button.skip', { type: 'button', onclick: () => main.focus() }, 'Skip to the page');
  return {
    element: h(
      'div.shell',
      h('aside.sidebar', skip, sidebar),
      main,
      h('div.toasts', { popover: 'manual', 'aria-live': 'polite' }),
    ),
    showPage,
    close: () => [closed, left].forEach((controller) => controller.abort()),
  };
}

function currentSection() {
  const [name] = currentRoute().parts;
  return offeredSections().find((section) => !name || section.name === name);
}

const menuLink = ({ name, label, symbol }, isCurrent) =>
  h('a', { href: href([name]), 'aria-current': isCurrent && 'page' }, icon(symbol), label);

async function contentOf(page) {
  const section = currentSection();
  if (!section) throw Object.assign(new Error('There is no such page, or you may not see it.'), { status: 404 });
  const module = await import(`../pages/${(page.parts.length > 1 && section.detail) || section.name}.js`).catch((error) => {
    // A browser says so of a file that it could not fetch.
    throw error instanceof TypeError ? new ApiError(0, NO_ANSWER) : error;
  });
  return page.signal.aborted ? [] : module.default(page);
}

function failure(error) {
  if (error.name === 'AbortError') return [];
  if (error.status === undefined) reportError(error);
  const title = { 403: 'Not allowed', 404: 'Not found' }[error.status] ?? 'This page could not be loaded';
  const section = currentSection() ?? offeredSections()[0];
  const action =
    error.status === 403 || error.status === 404
      ? h('a.button', { href: href([section.name]) }, `Go to ${section.label}`)
      : button('Try again', () => location.reload());
  return [pageHead(title), card(null, empty('compass', error.message, null, action))];
}
