import { h, icon } from '../lib/dom.js';
import { visible } from '../lib/format.js';
import { href } from '../lib/router.js';
import { copyButton } from './controls.js';

/** The head of a page. It also names the browser's tab. `parent` is the label and path of the list above it. */
export function pageHead(title, { parent, text, beside, actions } = {}) {
  document.title = `${visible(title)} · FlyMQ`;
  return h(
    'header.page-head',
    h(
      'div.titles',
      parent && h('a.parent', { href: href(parent[1]) }, icon('arrow-left'), parent[0]),
      h('div.row', h('h1', visible(title)), beside),
      text && h('p.muted', text),
    ),
    h('div.row', actions),
  );
}

export const card = (title, content, aside) =>
  h('section.card', title && h('header', h('h2', title), aside && h('div.row', aside)), content);

/** A place for content that is on its way. While it is empty, it shows that it is loading. */
export const slot = (classes = '') => h(`div.slot${classes}`);

export const stat = (label, value, detail) =>
  h('div.stat', h('div.label', label), h('div.value', value), h('div.detail', detail));

/** @param {'good'|'info'|'warn'|'bad'|'plain'} tone */
export const badge = (tone, ...content) => h('span.badge', { class: tone }, content);

export const status = (tone, text) => badge(tone, h('span.dot'), text);

export const link = (parts, text, query) => h('a.name', { href: href(parts, query) }, visible(text));

export const muted = (...content) => h('span.muted', content);

/** A bar that is filled to a fraction between 0 and 1. */
export const meter = (fraction, tone) =>
  h('div.meter', { class: tone }, h('span', { style: { width: `${Math.min(1, fraction || 0) * 100}%` } }));

/** Pairs of label and value. A pair without a value is left out. */
export const facts = (pairs) =>
  h(
    'dl.facts',
    pairs.map(([label, value]) => (value || value === 0 ? [h('dt', label), h('dd', value)] : null)),
  );

/** @param {Array<[string, string[]]>} pages The label and path of each tab. */
export const tabs = (pages, chosen) =>
  h(
    'nav.tabs',
    { 'aria-label': 'Sections' },
    pages.map(([label, parts]) => h('a', { href: href(parts), 'aria-current': label === chosen && 'page' }, label)),
  );

export const command = (text) => h('div.command', h('code', text), copyButton('Copy the command', text));

/** Says why there is nothing to show, and what to do first. */
export const empty = (symbol, title, text, ...actions) =>
  h('div.empty', h('div.symbol', icon(symbol)), h('h2', title), text && h('p', text), actions);
