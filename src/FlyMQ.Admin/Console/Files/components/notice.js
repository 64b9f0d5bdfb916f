import { h, icon } from '../lib/dom.js';

const ICONS = { good: 'circle-check', info: 'circle-info', warn: 'triangle-exclamation', bad: 'circle-exclamation' };

/** @param {'good'|'info'|'warn'|'bad'} tone */
export const notice = (tone, ...content) =>
  h('div.notice', { class: tone, role: tone === 'bad' ? 'alert' : 'status' }, icon(ICONS[tone]), h('div', content));

/** Tells the result of an action in a corner, for a few seconds. */
export function toast(text, tone = 'good') {
  const element = notice(tone, text);
  const toasts = document.querySelector('.toasts');
  if (!toasts) return;
  toasts.append(element);
  // The popover that was shown last lies on top, also of a dialog.
  toasts.togglePopover(false);
  toasts.togglePopover(true);
  setTimeout(() => element.remove(), tone === 'good' ? 4000 : 10_000);
}
